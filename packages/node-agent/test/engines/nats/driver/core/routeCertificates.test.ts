import { expect, it } from "vitest"

import { n2, readingOf, surveyOf } from "../natsSurvey.ts"

const now = Date.UTC(2030, 0)
const valid = { fromMillis: 0, toMillis: 2 * now, to: "2090-01-01T00:00:00Z", signer: "ours" }
const misnamed = { ...valid, isForOtherHost: true }

const unrouted = ({ VARZ }) => (VARZ[2].data.remotes = 1)
const reloaded = ({ VARZ }) => (n2(VARZ).data.config_load_time = "2100-01-01T00:00:00Z")

const found = (chains: ReadonlyArray<ReadonlyArray<typeof valid>>, change = unrouted) => {
  const poll = surveyOf(change)
  const routes = chains.map((chain, index) => ({ ...poll.contacts[index], chain }))
  return readingOf(poll, undefined, { atMillis: now, search: { routes, clients: [], timeoutMillis: 1000 } })
    .findings.filter(({ code }) => code !== "nats.noRoute")
    .map(({ code, members }) => `${code} ${members.join()}`)
}

it.for([
  ["no TLS", [[], [], []], []],
  ["sound certificates", [[valid], [valid], [valid]], []],
  ["TLS on one server", [[], [], [valid]], ["nats.routeTls n3"]],
  ["TLS on all but one", [[valid], [valid], []], ["nats.routeTls n3"]],
  ["another CA", [[valid], [valid], [{ ...valid, signer: "other" }]], ["nats.peerCertificateAuthority n3"]],
  ["an expiry", [[valid], [valid], [{ ...valid, toMillis: now - 1 }]], ["nats.peerCertificateExpires n3"]]
])("route ports with %s", ([, chains, faults]) => expect(found(chains)).toEqual(faults))

it("a certificate for another host counts only where a route is missing", () => {
  const chains = [[valid], [valid], [misnamed]]
  expect([found(chains), found(chains, () => 0)]).toEqual([["nats.peerCertificateHost n3"], []])
})

it.for([
  ["one, since its server dials the others", [[valid], [misnamed], [valid]], reloaded, []],
  ["two that formed their route with them", [[valid], [misnamed], [misnamed]], () => 0, []],
  [
    "two, after a reload",
    [[valid], [misnamed], [misnamed]],
    reloaded,
    ["nats.peerCertificateHost n2", "nats.peerCertificateHost n3"]
  ]
])("asks whether certificates for other hosts would keep servers from rejoining: %s", ([, chains, change, faults]) =>
  expect(found(chains, change)).toEqual(faults)
)
