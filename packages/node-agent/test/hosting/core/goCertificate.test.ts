import { X509Certificate } from "node:crypto"
import { readFileSync } from "node:fs"
import { rootCertificates } from "node:tls"

import { hasOpenssl } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { whyGoRefuses } from "../../../src/hosting/core/goCertificate.ts"
import { harmOf, harmOfNew, readableCas } from "../../../src/hosting/tenantCas.ts"
import { tenantCa } from "../../support/tenantCa.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const problemOf = (pem) => whyGoRefuses(new X509Certificate(pem).raw)

it("the public CAs pass", () => assert.isEmpty(rootCertificates.flatMap((pem) => problemOf(pem) ?? [])))

describe.skipIf(!hasOpenssl)("of the CAs that openssl makes", () => {
  it.effect.each([
    ["-set_serial -5", "serial number is negative"],
    ["-pkeyopt ec_param_enc:explicit", "named curves"],
    ["-addext subjectKeyIdentifier=critical,hash", "subjectKeyIdentifier is marked critical"],
    ["-addext authorityInfoAccess=critical,OCSP;URI:http://a.test", "authorityInfoAccess is marked critical"],
    ["-addext subjectAltName=URI:http://a..test/", "subjectAltName is malformed"],
    ["-addext nameConstraints=permitted;DNS:a.test.", "nameConstraints is malformed"],
    ["-addext nameConstraints=permitted;IP:10.0.0.0/255.0.255.0", "nameConstraints is malformed"],
    ["-addext 2.25.2147483648=ASN1:NULL", "too large a number"],
    ["-addext 2.25.2147483647=ASN1:NULL", "passes"],
    ["-addext certificatePolicies=1.2.3,1.2.3", "certificatePolicies is malformed"],
    ["-addext nameConstraints=permitted;DNS:.a.test,excluded;IP:10.0.0.0/255.128.0.0", "passes"],
    ["-addext subjectAltName=URI:spiffe://a.test/b,IP:::1,email:a@b.test", "passes"]
  ])("a CA with %s", ([options, expected]) =>
    Effect.map(temporaryFolder, (folder) =>
      assert.include(problemOf(readFileSync(tenantCa(`${folder}/ca`, options))) ?? "passes", expected)
    )
  )

  it.effect("a replica gets only the CAs that Go can parse", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const [bad, good] = ["secp256k1", "P-384"].map((curve) =>
        readFileSync(tenantCa(`${folder}/ca`, "", curve), "utf8")
      )
      assert.strictEqual(yield* readableCas(bad + good), good)
    })
  )

  it.effect("a CA with a large policy OID is refused, but stays trusted in a group that has it", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const [small, large] = [2 ** 31 - 1, 2 ** 31].map(
        (number) =>
          new X509Certificate(
            readFileSync(tenantCa(`${folder}/ca`, `-addext certificatePolicies=1.2.3,2.25.${number}`))
          )
      )
      assert.isUndefined(harmOfNew(small, [small], []))
      assert.include(harmOfNew(large, [large], []), "Go before 1.22")
      assert.isUndefined(harmOf(large, [large], []))
      assert.strictEqual(yield* readableCas(String(large)), String(large))
    })
  )

  it.effect("a CA whose key is not on its curve is refused", () =>
    Effect.map(temporaryFolder, (folder) => {
      const sound = new X509Certificate(readFileSync(tenantCa(`${folder}/ca`)))
      const point = sound.publicKey.export({ type: "spki", format: "der" }).subarray(-32)
      const bytes = Buffer.from(sound.raw)
      const damaged = new X509Certificate(bytes.fill(1, bytes.indexOf(point), bytes.indexOf(point) + 32))
      assert.include(harmOf(damaged, [damaged], [sound]), "its public key is damaged")
    })
  )
})
