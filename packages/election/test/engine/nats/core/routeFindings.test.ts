import { expect, it } from "vitest"

import { routeFindings } from "../../../../src/engine/nats/core/routeFindings.ts"

const now = Date.UTC(2030, 0)
const valid = { fromMillis: 0, toMillis: 2 * now, to: "2090-01-01T00:00:00Z", signer: "ours" }
const noRoute = { code: "nats.noRoute", level: "problem", members: ["n3"], summary: "" }

const found = (chains: ReadonlyArray<ReadonlyArray<typeof valid>>, known = [noRoute]) =>
  routeFindings(
    chains.map((chain, index) => ({ name: `n${index + 1}`, chain })),
    known,
    now
  ).map(({ code, members }) => `${code} ${members.join()}`)

it.for([
  ["no TLS", [[], [], []], []],
  ["sound certificates", [[valid], [valid], [valid]], []],
  ["TLS on one server", [[], [], [valid]], ["nats.routeTls n3"]],
  ["TLS on all but one", [[valid], [valid], []], ["nats.routeTls n3"]],
  ["another CA", [[valid], [valid], [{ ...valid, signer: "other" }]], ["nats.peerCertificateAuthority n3"]],
  ["an expiry", [[valid], [valid], [{ ...valid, toMillis: now - 1 }]], ["nats.peerCertificateExpires n3"]]
])("route ports with %s", ([, chains, faults]) => expect(found(chains)).toEqual(faults))

it("a certificate for another host counts only where a route is missing", () => {
  const chains = [[valid], [valid], [{ ...valid, isForOtherHost: true }]]
  expect([found(chains), found(chains, [])]).toEqual([["nats.peerCertificateHost n3"], []])
})
