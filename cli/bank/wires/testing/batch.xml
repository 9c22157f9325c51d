<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.09">
  <CstmrCdtTrfInitn>
    <GrpHdr>
      <MsgId>MUPIB3FA2C1B5D1E0C4B7A92F3E8</MsgId>
      <CreDtTm>2027-01-03T18:13:20.000Z</CreDtTm>
      <NbOfTxs>1</NbOfTxs>
      <CtrlSum>199.00</CtrlSum>
      <InitgPty>
        <Nm>Tokens &amp; Co</Nm>
      </InitgPty>
    </GrpHdr>
    <PmtInf>
      <PmtInfId>MUPIB3FA2C1B5D1E0C4B7A92F3E8-12</PmtInfId>
      <PmtMtd>TRF</PmtMtd>
      <BtchBookg>false</BtchBookg>
      <NbOfTxs>1</NbOfTxs>
      <CtrlSum>199.00</CtrlSum>
      <PmtTpInf>
        <SvcLvl>
          <Cd>SEPA</Cd>
        </SvcLvl>
      </PmtTpInf>
      <ReqdExctnDt>
        <Dt>2027-01-03</Dt>
      </ReqdExctnDt>
      <Dbtr>
        <Nm>Tokens &amp; Co</Nm>
      </Dbtr>
      <DbtrAcct>
        <Id>
          <IBAN>DE89370400440532013000</IBAN>
        </Id>
      </DbtrAcct>
      <DbtrAgt>
        <FinInstnId>
          <Othr>
            <Id>NOTPROVIDED</Id>
          </Othr>
        </FinInstnId>
      </DbtrAgt>
      <ChrgBr>SLEV</ChrgBr>
      <CdtTrfTxInf>
        <PmtId>
          <InstrId>RF470123456789ABCDEF</InstrId>
          <EndToEndId>MUPIB3FA2C1P5D1E0C4B7A92F3E80B17</EndToEndId>
        </PmtId>
        <Amt>
          <InstdAmt Ccy="EUR">199.00</InstdAmt>
        </Amt>
        <Cdtr>
          <Nm>Müller &amp; &lt;Söhne&gt; ]]&gt; "GmbH"</Nm>
        </Cdtr>
        <CdtrAcct>
          <Id>
            <IBAN>NL91ABNA0417164300</IBAN>
          </Id>
        </CdtrAcct>
        <RmtInf>
          <Ustrd>Payout MUPIB3FA2C1P5D1E0C4B7A92F3E80B17</Ustrd>
        </RmtInf>
      </CdtTrfTxInf>
    </PmtInf>
  </CstmrCdtTrfInitn>
</Document>
