// Tells a customer's banking app where to send money: as a link, and as a QR code.
import { encode } from 'uqr'
import { isInEea, isInSepa, type RealAccount } from './iban.ts'

/** A bank transfer whose amount the customer chooses. */
export interface TransferOrder extends RealAccount {
  readonly reference: string
  /** The link of RFC 8905. */
  readonly payto: string
  /** The text of the QR code that EPC069-12 defines. There is one only for euros within SEPA, and beyond the EEA only with a BIC. */
  readonly epc?: string
}

export function transferOrder(account: RealAccount, reference: string, currency: string | undefined): TransferOrder {
  const { iban, holder, bic = '' } = account
  const payto = `payto://iban/${bic && `${bic}/`}${iban}?receiver-name=${encodeURIComponent(holder)}&message=${reference}`
  // Version 2, UTF-8, a SEPA credit transfer. Amount and purpose stay empty.
  const epc = ['BCD', '002', '1', 'SCT', bic, holder, iban, '', '', reference].join('\n')
  const hasCode = currency === 'EUR' && (bic ? isInSepa(iban) : isInEea(iban))
  return { ...account, reference, payto, ...(hasCode && { epc }) }
}

/** Returns the rows of the QR code for an EPC text, with its margin. True is dark. */
export const qrModules = (epc: string): boolean[][] => encode(epc, { ecc: 'M', border: 4 }).data
