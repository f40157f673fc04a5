import { assert, it } from "@effect/vitest"

import { applyRules } from "../../../../src/engines/diagnosis/core/rule.ts"
import { certificateRules } from "../../../../src/engines/raft/core/rules/certificates.ts"
import { peerCertificateRules } from "../../../../src/engines/raft/core/rules/peerCertificates.ts"
import type { Validity } from "../../../../src/engines/raft/Validity.ts"

const day = 86_400_000
const valid = (daysLeft: number, days: number) => ({
  fromMillis: (daysLeft - days) * day,
  toMillis: daysLeft * day,
  to: "2027-01-02T03:04:05.000Z"
})
const findingsOf = (chain) =>
  applyRules(certificateRules("etcd"), { handshakes: [{ name: "n1", chain }], ownChain: [], nowMillis: 0 })

it.for([
  [31, 365, undefined],
  [29, 365, "note"],
  [6, 365, "problem"],
  [0.3, 1, undefined],
  [0.05, 1, "problem"]
] as const)("%s days left of %s: %s", ([left, days, level]) =>
  assert.strictEqual(findingsOf([valid(left, days)])[0]?.level, level)
)

it("a CA that expires first is named", () =>
  assert.strictEqual(
    findingsOf([valid(300, 365), valid(3, 3650)])[0]?.summary,
    "a CA behind the certificate of n1 is valid only until 2027-01-02 03:04 UTC"
  ))

const sound = { ...valid(300, 365), signer: "ca" }

it.for<[string, ReadonlyArray<Partial<Validity>>, ReadonlyArray<string>]>([
  ["another host", [{ isForOtherHost: true }], ["Host n3 copy"]],
  ["a CA that names no host", [{}, { isForOtherHost: true }], []],
  ["no clientAuth", [{ lacksUsage: true }], ["Usage n3 copy"]],
  ["a start in the future", [{ fromMillis: day }], ["Early n3 copy"]],
  ["another CA", [{ signer: "other" }], ["Authority n3"]],
  ["no CA, as with --peer-auto-tls", [{ signer: undefined, isForOtherHost: true }], []],
  ["an end in the past", [{ toMillis: -day }], ["Expires n3 copy"]]
])("blames only the member whose peer certificate has %s", ([, changes, expected]) => {
  const chains = { n1: [sound], n2: [sound], n3: changes.map((change) => ({ ...sound, ...change })) }
  const peers = Object.entries(chains).map(([name, chain]) => ({ name, chain, mustFitHost: true }))
  assert.deepStrictEqual(
    applyRules(peerCertificateRules("etcd"), { peers, nowMillis: 0 }).map(({ code, impairs = "", members }) =>
      `${code.replace("etcd.peerCertificate", "")} ${members.join()} ${impairs}`.trim()
    ),
    expected
  )
})

it("a certificate for another host keeps a member that still works from rejoining", () => {
  const peers = [{ name: "n1", chain: [{ ...sound, isForOtherHost: true }], isHostVerified: true }]
  const [finding, ...rest] = applyRules(peerCertificateRules("etcd"), { peers, nowMillis: 0 })
  assert.deepStrictEqual([finding?.blocksRejoin, finding?.impairs, rest], [true, undefined, []])
})
