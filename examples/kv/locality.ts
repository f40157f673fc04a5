/** Places the leader of a Raft group, in a simulated engine. */
import { InMemoryGroups } from "@coterie/election"
import { EngineProbe, HeartbeatRowExchange, LeaderLocality } from "@coterie/locality"
import { Membership } from "@coterie/membership"
import { Layer } from "effect"

const groups = { index: { leader: "a", voters: ["a", "b", "c"] } }
const rtt = (from: string, to: string) => (from === "a" || to === "a" ? "80 millis" : "2 millis")

export const engine = Layer.unwrap(Membership.useSync(({ self }) => InMemoryGroups.layerNode(self))).pipe(
  Layer.provide(InMemoryGroups.layer({ groups, rtt }))
)

export const locality = LeaderLocality.layer({
  policy: "quorumLatency",
  mode: "act",
  interval: "1s",
  persistence: 0,
  settle: 0
}).pipe(Layer.provide([EngineProbe.layer, HeartbeatRowExchange.layer]))
