import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { type AskedPeer, whyWaiting } from "../../../../src/engines/etcd/core/whyWaiting.ts"
import { decodePeerList } from "../../../../src/engines/etcd/replies.ts"

const peer = (index: number, more?: Partial<AskedPeer>): AskedPeer => ({
  name: `n${index}`,
  origin: `https://10.0.0.${index}:2380`,
  port: { state: "answers", clusterId: "1" },
  chain: [],
  ...more
})
const refused = { port: { state: "refused" } } as const
const foreign = { port: { state: "answers", clusterId: "2" } } as const
const chain = (toMillis: number, more?: object) => ({
  chain: [{ fromMillis: -1e10, toMillis, to: "2026-01-02T03:04", signer: "ca", ...more }]
})
const why = (...peers: ReadonlyArray<AskedPeer>) => whyWaiting("10.0.0.1:2379", peer(1), peers, 0) ?? ""

it.for<[string, ReadonlyArray<AskedPeer>, RegExp]>([
  [
    "members that have stopped",
    [peer(1), peer(2, refused), peer(3, refused)],
    /\(n1\).*nothing listens for n2 \S+ and n3 .*only if .*--force-new-cluster$/
  ],
  [
    "a member that was added and never started",
    [peer(1), peer(2, { ...refused, isNew: true })],
    /n2 \(\S+, added but never joined\): start it with --initial-cluster-state=existing/
  ],
  [
    "a snapshot on its way, and a member to ask",
    [peer(1, { getsSnapshot: true }), peer(2, { isServing: true, clientUrl: "http://10.0.0.2:2379" })],
    /sending it a snapshot: .*; for the whole diagnosis, check http:..10.0.0.2:2379$/
  ],
  ["addresses that have all changed", [peer(4, refused), peer(5, { port: undefined })], /not even its own/],
  ["an address that may be its own", [peer(4, refused), peer(2)], /itself listens at https:..10.0.0.1:2380/],
  [
    "a cluster that works without it",
    [peer(1), peer(2, { ...foreign, isServing: true }), peer(3, { ...foreign, isServing: true })],
    /though n2 and n3 have a leader; it has another cluster id than n2 and n3: keep a copy.*add it again/
  ],
  ["cluster ids that differ everywhere", [peer(1), peer(2, foreign)], /copy of every data directory/],
  ["an expired certificate", [peer(1), peer(2, chain(-1))], /peer certificate of n2 expired/],
  ["a certificate for another host", [peer(1, chain(1e10, { isForOtherHost: true })), peer(2)], /of n1 does not name/],
  ["no fault in a certificate that is about to expire", [peer(1), peer(2, chain(1))], /all peer ports answer/],
  ["no quorum to wait for", [peer(1)], /answers no client; check its log and its disk$/]
])("a waiting member's peer ports show %s", ([, peers, sentence]) => assert.match(why(...peers), sentence))

it("claims nothing about a port that lists no members, unless its certificate is unusable", () => {
  assert.isUndefined(whyWaiting("h:1", peer(1, chain(1e10, { isForOtherHost: true })), [], 0))
  assert.match(whyWaiting("h:1", peer(1, chain(-1)), [], 0) ?? "", /if it is etcd, .* expired/)
})

it("keeps all 64 bits of the ids that a peer port lists", () => {
  const body = '[{"id":4127248687031573599,"peerURLs":["http://10.9.0.3:2380"],"name":"n3"}]'
  assert.strictEqual(Effect.runSync(decodePeerList(body)).members[0]?.id, "3946eed05236dc5f")
})
