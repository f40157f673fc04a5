import { assert, it } from "@effect/vitest"

import {
  certificateFindings,
  peerCertificateFindings
} from "../../../../src/engine/raft/core/certificateFindings.ts"
import type { Validity } from "../../../../src/engine/raft/Validity.ts"

const day = 86_400_000
const valid = (daysLeft: number, days: number) => ({
  fromMillis: (daysLeft - days) * day,
  toMillis: daysLeft * day,
  to: "2027-01-02T03:04:05.000Z"
})
const about = { engine: "etcd", member: "n1" }

it.for([
  [31, 365, undefined],
  [29, 365, "note"],
  [6, 365, "problem"],
  [0.3, 1, undefined],
  [0.05, 1, "problem"]
] as const)("%s days left of %s: %s", ([left, days, level]) =>
  assert.strictEqual(certificateFindings([valid(left, days)], about, 0)[0]?.level, level)
)

it("a CA that expires first is named", () =>
  assert.strictEqual(
    certificateFindings([valid(300, 365), valid(3, 3650)], about, 0)[0]?.summary,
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
    peerCertificateFindings("etcd", peers, 0).map(({ code, impairs = "", members }) =>
      `${code.replace("etcd.peerCertificate", "")} ${members.join()} ${impairs}`.trim()
    ),
    expected
  )
})
