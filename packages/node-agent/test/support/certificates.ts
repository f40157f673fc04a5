import { X509Certificate } from "node:crypto"

import { keyFile, machineHolder } from "../../src/features/init/cert/issue.ts"
import { newKey, sign, signCa } from "../../src/features/init/cert/x509.ts"

/** Valid by the real clock and by a test's, which begins in 1970. */
const always = { notBefore: new Date("1960-01-01"), notAfter: new Date("2200-01-01") }

export const expired = { ...always, notAfter: new Date("1961-01-01") }

/** A CA that issues certificates for loopback. All results are PEM texts. */
export const makeCa = async () => {
  const caKey = newKey()
  const ca = await signCa(caKey, always)
  const issue = async (name, period = always) => {
    const key = newKey()
    const cert = await sign({ certificate: new X509Certificate(ca), key: caKey }, machineHolder(name, []), key, period)
    return { cert, key: keyFile("", key).text }
  }
  return { ca, issue }
}
