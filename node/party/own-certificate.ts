// A party's check that its own certificate is still valid.
import { toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { PartyHome } from './party-home.ts'

/** Throws `certificate_dead` if a party's own certificate has expired. Others would only hang up, or be blamed for it. */
export function checkUnexpired(home: Pick<PartyHome, 'certificate'>): void {
  const expired = expiryOf(home)
  if (expired) throw expired
}

/** Returns what `checkUnexpired` throws; undefined while the certificate is valid. */
export function expiryOf({
  certificate: { name, role, facts },
}: Pick<PartyHome, 'certificate'>): MupibError | undefined {
  if (Date.now() <= facts.notAfter) return undefined
  const issue = `a new one comes from the bank after its next round of certificates; or by hand: mupib authority issue ${name} --role ${role} --public-key ${toHex(facts.publicKey)} --out FOLDER`
  const hint =
    role === 'user'
      ? `${issue}, then mupib user renew FOLDER/certificate.pem --user ${name}`
      : role === 'vendor'
        ? `${issue}, then put FOLDER/certificate.pem into its folder`
        : `while validators run: mupib authority renew ${name} --out ITS-FOLDER/certificate.pem`
  const date = new Date(facts.notAfter).toISOString()
  return new MupibError('certificate_dead', `the certificate of ${name} expired at ${date}`, { hint })
}
