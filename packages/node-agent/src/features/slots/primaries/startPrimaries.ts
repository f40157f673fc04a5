/** Watches and places the primaries of the Valkey Cluster, and serves them to the routes about groups. */
import { askLeader } from "@coterie/election"
import { Membership, PeerCall } from "@coterie/membership"
import { Effect, Ref, Schema } from "effect"

import { shardExplainer } from "../../../engines/valkey/primaries/core/explainPrimaries.ts"
import { isNamed } from "../../../engines/valkey/primaries/core/shardRoles.ts"
import { PeerNetwork } from "../../../runtime/cluster/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { EngineHealth, findingsOf } from "../../../runtime/engines/EngineHealth.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Groups } from "../../groups/Groups.ts"
import type { Primaries } from "../../groups/Primaries.ts"
import { PrimariesReport } from "../../groups/responses.ts"
import type { SlotsConfig } from "../config.ts"
import { Slots } from "../Slots.ts"
import { type FailoverParts, promoteByHand, shardNamed, stepDownByHand } from "./byHand.ts"
import { makeFailovers } from "./makeFailovers.ts"
import { makePlacer } from "./makePlacer.ts"
import { watchRoles } from "./watchRoles.ts"

/** Only the elected agent knows its mode, its cooldown and its failures. Its reply is null if it cannot explain the shard. */
const explainCall = PeerCall.make({
  name: "primaries.explain",
  request: Schema.Struct({ group: Schema.optional(Schema.String) }),
  reply: Schema.NullOr(PrimariesReport),
  timeout: "5 seconds",
  replyBytesMax: 1_048_576
})
const findingsCall = PeerCall.make({
  name: "primaries.findings",
  reply: Schema.Struct({ problems: Schema.Array(Schema.String), notes: Schema.Array(Schema.String) })
})

/** Runs until the scope closes. */
export const startPrimaries = Effect.fnUntraced(function* (config: SlotsConfig) {
  const { failover, servers } = yield* Slots
  if (failover === undefined || servers === undefined) return
  const [{ self }, { calls }, { election }] = [yield* Membership, yield* PeerNetwork, yield* AgentElection]
  let { primaries: section } = config
  yield* onReload((next: SlotsConfig) => Effect.succeed(Effect.sync(() => void (section = next.primaries))))
  const settings = () => section
  const roles = yield* watchRoles(servers, settings)
  const parts = { roles, settings, failovers: yield* makeFailovers(failover, roles) }
  const placer = yield* makePlacer(parts)
  const explainHere = yield* makeExplain(parts, placer)

  /** `otherwise` answers when this agent leads, or no leader does. */
  const fromLeader = <Request, Reply>(
    call: PeerCall<Request, Reply>,
    request: Request,
    otherwise: Effect.Effect<Reply>
  ) =>
    election === undefined
      ? otherwise
      : askLeader(call, { calls, election, here: () => otherwise })(request).pipe(
          Effect.catch(() => otherwise)
        )

  yield* explainCall.serve(calls, ({ group }) => Effect.orElseSucceed(explainHere(group), () => null))
  yield* findingsCall.serve(calls, () => placer.findings)
  yield* (yield* Status).reportProblems("primaries", {
    read: fromLeader(findingsCall, undefined, placer.findings)
  })
  const primaries: Primaries = {
    leaderOf: Effect.fnUntraced(function* (group) {
      const { epoch, name, primary } = yield* shardNamed(yield* roles.current, group)
      return {
        schema: "leader/v1",
        group: name,
        self,
        leader: primary.name,
        term: epoch,
        isLeader: isNamed(primary, self)
      } as const
    }),
    explain: Effect.fnUntraced(function* (group) {
      return (yield* fromLeader(explainCall, { group }, Effect.succeed(null))) ?? (yield* explainHere(group))
    }),
    promote: promoteByHand(parts),
    stepDown: stepDownByHand(parts)
  }
  yield* Ref.set((yield* Groups).primaries, primaries)
})

const makeExplain = Effect.fnUntraced(function* (
  { roles, settings }: FailoverParts,
  placer: Effect.Success<ReturnType<typeof makePlacer>>
) {
  const [{ self }, health] = [yield* Membership, yield* EngineHealth]
  return Effect.fnUntraced(function* (group: string | undefined) {
    const shards = yield* roles.current
    const chosen = group === undefined ? shards : [yield* shardNamed(shards, group)]
    const [{ mode, preferredZone }, wish] = [settings(), yield* placer.wish(shards)]
    const explain = shardExplainer(shards, preferredZone, wish, findingsOf(yield* health.latest))
    return {
      schema: "primaries/v1",
      node: self,
      mode,
      wanted: wish.wanted.map(({ reason, replica, shard }) => ({
        group: shard.name,
        from: shard.primary.name,
        to: replica.name,
        reason
      })),
      waitsFor: wish.waitsFor,
      groups: chosen.map((shard) => ({
        group: shard.name,
        leader: shard.primary.name,
        promotable: shard.replicas.filter(({ unfit }) => unfit === undefined).map(({ name }) => name),
        sentences: explain(shard)
      }))
    } satisfies PrimariesReport
  })
})
