import { Membership, Reachability } from "@coterie/membership"
import { Context, Duration, Effect, Layer } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { Health } from "../../Health.ts"
import { keepList } from "../../peers/agents/keepList.ts"
import { spreadList } from "../../peers/agents/spreadList.ts"
import { memberLabels } from "../../peers/memberLabels.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { announceDrain } from "../drain.ts"
import { EventLog } from "../events/EventLog.ts"
import { watchMembers } from "./recordMemberEvents.ts"
import { startCluster, type Transports } from "./startCluster.ts"

/** Time to tell the peers that this node leaves. SWIM answers for one more second, so that the news can spread. */
const leaveTimeout = Duration.seconds(2)

/** Joins the cluster, and leaves it when the scope closes. */
export const clusterLayer = (config: RuntimeConfig, given: Transports) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const agents = yield* keepList(config)
      const { keyring, services, swim } = yield* startCluster(agents.config(), given)
      const agentsExchange = agents.canChange ? yield* Effect.provideContext(spreadList(agents), services) : undefined
      const membership = Context.get(services, Membership)
      const reachability = yield* Effect.provideContext(Layer.build(Reachability.layer()), services)
      const { calls } = Context.get(reachability, Reachability)
      yield* watchMembers(yield* EventLog, { membership, swim })
      // SWIM has the labels from its start.
      if (swim === undefined)
        yield* membership
          .setMetadata(memberLabels(config))
          .pipe(Effect.mapError((error) => new AgentFailed({ key: "node.tags", detail: error.message })))
      // Added before the election starts, so that the election resigns while the peers still count this node.
      yield* Effect.addFinalizer(() => Effect.ignore(Effect.timeout(membership.leave, leaveTimeout)))
      const health = yield* Health
      const { interval } = config.membership
      yield* health.watchLoop({ name: "heartbeat", interval, counters: ["heartbeat_loop_iterations_total"] })
      if (swim !== undefined) yield* health.watchLoop(swimLoop)
      yield* health.onDrain(announceDrain(membership))
      return Context.add(Context.merge(services, reachability), PeerNetwork, {
        agents,
        agentsExchange,
        calls,
        keyring,
        swim
      })
    })
  )

/** SWIM takes a step at least every second, but counts them only every 3 s. */
const swimLoop = { name: "swim", interval: Duration.seconds(3), counters: ["swim_loop_iterations_total"] }
