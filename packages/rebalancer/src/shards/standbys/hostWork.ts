/** Puts the user's code together: the work of shards and, where they have state, their copies and the reads at them. */
import { type NodeId, OptionInvalid } from "@coterie/membership"
import { Cause, Context, Duration, Effect, Scope } from "effect"

import { notMine, refuse, type Send } from "../calls/Attempt.ts"
import { reportDefects } from "../calls/reportDefects.ts"
import { copyRole, statefulShardsMax } from "../core/copyMessages.ts"
import { makeShardWork, type RunShard, type ShardOwn, type ShardWork, type WorkNeeds } from "../host/shardWork.ts"
import { reportingStart } from "../host/workStart.ts"
import { ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardState } from "../model/ShardState.ts"
import { type Copies, keepCopies } from "./keepCopies.ts"
import { promoteThen, type RunWithState } from "./promote.ts"
import { ReadRefused } from "./readMessages.ts"
import { type ReadServer, serveReads } from "./serveReads.ts"

/** What the user has written for one shard. */
export type ShardCode<State, R, R2> =
  | { readonly state?: undefined; readonly run?: RunShard<R> | undefined }
  | { readonly state: ShardState<State, R2>; readonly run?: RunWithState<State, R> | undefined }

export type CodeNeeds<R, R2> = WorkNeeds<R | ShardOwn> | R2

/** The options that work and copies depend on. */
export interface WorkOptions extends Pick<
  ShardsOptions,
  "name" | "shards" | "handOver" | "interval" | "standbys" | "warmUp" | "loadsAtOnce"
> {
  readonly self: NodeId
  readonly leaseMillis: number
  /** Whether no coordinator gives out roles, so that a copy ends when its shard leaves. */
  readonly isAlone?: boolean
}

/** The work of one process. Without state it has no copies and serves no reads. */
export interface HostedWork {
  readonly work: ShardWork
  readonly copies: Omit<Copies, "source"> | undefined
  readonly reads: ReadServer | undefined
}

/** The options of a host without a coordinator. */
export const soleHost = ({ name, shards }: Pick<ShardsOptions, "name" | "shards">) => ({
  ...ShardsOptions.make({ name, shards }),
  leaseMillis: Number.POSITIVE_INFINITY,
  isAlone: true
})

/** Brings a read to the copies of this process, if it has any. */
export const deliverReads = (reads: ReadServer | undefined): Send =>
  reads?.deliver ?? ((_, onReply) => refuse(onReply, notMine))

/** No work and no copies yet. Options that don't fit the code are a defect, `OptionInvalid`. */
export const hostWork = Effect.fnUntraced(function* <State, R, R2>(
  options: WorkOptions,
  code: ShardCode<State, R, R2>
): Effect.fn.Return<HostedWork, never, CodeNeeds<R, R2> | Scope.Scope> {
  const { handOver, isAlone = false, leaseMillis, loadsAtOnce, name, self, shards } = options
  if (code.state === undefined) {
    if (options.standbys > 0 && code.run !== undefined)
      return yield* invalid("standbys", "standbys needs the option state")
    const { run = () => Effect.void } = code
    const work = yield* makeShardWork(name, (shard) => reportingStart(run(shard)), handOver)
    return { work, copies: undefined, reads: undefined }
  }
  if (code.run === undefined)
    return yield* invalid("state", "state needs the option run; a process that only reads needs neither")
  if (shards > statefulShardsMax)
    return yield* invalid(
      "shards",
      `with state, shards must be at most ${statefulShardsMax}: each copy asks the database once per interval`
    )
  const intervalMillis = Duration.toMillis(options.interval)
  const warmUpMillis = Duration.toMillis(options.warmUp)
  const source = provideState(code.state, yield* Effect.context<R2>())
  const copies = yield* keepCopies(name, { shards, intervalMillis, leaseMillis, warmUpMillis, loadsAtOnce }, source)
  const work = yield* makeShardWork<R | ShardOwn>(name, promoteThen(copies, code.run), handOver)
  const dropUnowned = copies.apply({ _tag: "Assigned", roles: copyRole.none.repeat(shards) })
  return {
    work: holdingCopies(work, copies, isAlone ? dropUnowned : Effect.void),
    copies,
    reads: yield* serveReads(self, copies)
  }
})

const invalid = (option: string, detail: string) => Effect.die(new OptionInvalid({ of: "Shards", option, detail }))

/** The copy of a shard stays from before its work starts until that work has ended. */
const holdingCopies = (
  work: ShardWork,
  { apply }: Pick<Copies, "apply">,
  released: Effect.Effect<unknown>
): ShardWork => {
  const release = (shard: number) => Effect.asVoid(Effect.andThen(apply({ _tag: "Released", shard }), released))
  return {
    ...work,
    start: (grant) => Effect.andThen(apply({ _tag: "Owned", shard: grant.shard }), work.start(grant)),
    handOver: (shard, interrupting) => Effect.andThen(work.handOver(shard, interrupting), release(shard)),
    cut: (shard) => Effect.andThen(work.cut(shard), release(shard))
  }
}

const provideState = <State, R>(state: ShardState<State, R>, services: Context.Context<R>): ShardState<State> => ({
  // The layer has a scope as well: the copy's own goes before it.
  open: (shard) =>
    Effect.flatMap(Effect.scope, (scope) =>
      Effect.provide(state.open(shard), Context.add(services, Scope.Scope, scope))
    ),
  catchUp: (value, shard) => Effect.provide(state.catchUp(value, shard), services),
  fence: (shard, token) => Effect.provide(state.fence?.(shard, token) ?? Effect.void, services),
  ...(state.read && {
    read: (copy, asked) => {
      try {
        return state.read?.(copy, asked)
      } catch (thrown) {
        if (!(thrown instanceof ReadRefused)) Effect.runForkWith(services)(reportDefects(Cause.die(thrown)))
        throw thrown
      }
    }
  })
})
