import { existsSync } from "node:fs"

import { LeaderLocality } from "@coterie/locality"
import { Membership } from "@coterie/membership"
import { type Cause, Context, Deferred, Duration, Effect, Latch, Layer, Queue, Stdio, Stream } from "effect"

import { ApiServer } from "../../api/ApiServer.ts"
import { builtInFeatures } from "../../features/builtIn.ts"
import { makeAgent } from "../../makeAgent.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { EmbeddedGroup } from "../EmbeddedGroup.ts"
import { commandsFrom, type NodeCommand, type NodeReport, type NodeStatus, reportLine } from "../nodeProtocol.ts"
import { layerEmbeddedConsensusGroups } from "./embeddedConsensusGroups.ts"
import {
  agentConfig,
  delayedTransports,
  embeddedGroup,
  localityOptions,
  peerAddress,
  type StartNode
} from "./nodeConfig.ts"
import { runRooms } from "./runRooms.ts"
import { timeReads } from "./timeReads.ts"

type Write = Extract<NodeCommand, { _tag: "Write" }>
type Conditions = Omit<Extract<NodeCommand, { _tag: "Conditions" }>, "_tag">
type Group = EmbeddedGroup["Service"]
type Report = (report: NodeReport) => Effect.Effect<unknown>

const statusInterval = Duration.millis(100)

/** Runs a node until its standard input ends. */
export const runNode = Effect.gen(function* () {
  const stdio = yield* Stdio.Stdio
  const reports = yield* Queue.sliding<NodeReport, Cause.Done>(1000)
  const report: Report = (next) => Queue.offer(reports, next)
  const group = yield* Deferred.make<Group>()
  const mayTransfer = yield* Latch.make()
  const conditions: Conditions = { rttMillis: {}, cut: [], busyShards: [] }
  const obey = (command: NodeCommand) => {
    switch (command._tag) {
      case "Start":
        return Effect.tapError(
          start(command, {
            ready: group,
            report,
            conditions: Object.assign(conditions, { rttMillis: command.rttMillis }),
            mayTransfer: command.bootstrapLeader === command.self ? mayTransfer.await : Effect.void
          }),
          ({ message }) => report({ _tag: "Failed", detail: message })
        )
      case "Conditions":
        return Effect.sync(() => void Object.assign(conditions, command))
      case "Freeze":
        return Effect.sync(() => freezeWhile(command.file))
      case "AllowTransfer":
        return Effect.asVoid(mayTransfer.open)
      case "Write":
        return Effect.asVoid(Effect.forkScoped(write(command, group, report)))
    }
  }

  const reporting = Stream.fromQueue(reports).pipe(Stream.mapEffect(reportLine), Stream.run(stdio.stdout()))
  const obeying = report({ _tag: "Loaded" }).pipe(
    Effect.andThen(Stream.runForEach(commandsFrom(stdio.stdin), obey)),
    Effect.scoped,
    Effect.ensuring(Queue.end(reports))
  )
  yield* Effect.all([reporting, obeying], { concurrency: 2, discard: true })
})

/** Not SIGSTOP: a process that is stopped by a signal would outlive a demo that is killed. */
const freezeWhile = (file: string): void => {
  const demo = process.ppid
  const never = new Int32Array(new SharedArrayBuffer(4))
  while (existsSync(file) && process.ppid === demo) Atomics.wait(never, 0, 0, 50)
}

interface Surroundings {
  readonly ready: Deferred.Deferred<Group>
  readonly report: Report
  /** Changes while the node runs. */
  readonly conditions: Conditions
  readonly mayTransfer: Effect.Effect<void>
}

const start = Effect.fnUntraced(function* (
  command: StartNode,
  { conditions, mayTransfer, ready, report }: Surroundings
) {
  const config = yield* agentConfig(command)
  const context = yield* Layer.build(
    makeAgent(builtInFeatures).layer(config, {
      localityOptions,
      ...delayedTransports(command, config, (node) =>
        conditions.cut.includes(node) ? Infinity : (conditions.rttMillis[node] ?? 0)
      ),
      consensusGroups: layerEmbeddedConsensusGroups((id) => peerAddress(command, id), mayTransfer).pipe(
        // The agent builds its engine; the node's own writes go to the same one.
        Layer.tap(() => Effect.flatMap(EmbeddedGroup, (group) => Deferred.succeed(ready, group))),
        Layer.provide(embeddedGroup(command))
      )
    })
  )
  const locality = Context.getOrUndefined(context, LeaderLocality)
  const group = yield* Deferred.await(ready)
  if (command.bootstrapLeader !== undefined) yield* group.begin(command.bootstrapLeader)
  const owned = new Set<number>()
  if (command.hasShards === true)
    yield* Effect.provideContext(
      runRooms(command, owned, (shard) => conditions.busyShards.includes(shard)),
      context
    )
  yield* report({ _tag: "Started", opsUrl: Context.get(context, ApiServer).url })
  yield* Effect.flatMap(Effect.provideContext(statusOf(group), context), (status) =>
    report({ _tag: "Status", status: { ...status, shards: [...owned] } })
  ).pipe(Effect.andThen(Effect.sleep(statusInterval)), Effect.forever, Effect.forkScoped)
  if (command.reader === command.self) yield* Effect.forkScoped(timeReads(group, report))
  if (locality !== undefined) {
    const decided = Stream.runForEach(locality.decisions, (decision) => report({ _tag: "Decided", decision }))
    yield* Effect.forkScoped(decided)
  }
})

const write = Effect.fnUntraced(function* ({ request, value }: Write, ready: Deferred.Deferred<Group>, report: Report) {
  const group = yield* Deferred.await(ready)
  const outcome = Effect.match(group.write(value), {
    onSuccess: () => undefined,
    onFailure: ({ message }) => message
  })
  const [took, failure] = yield* Effect.timed(outcome)
  yield* report({
    _tag: "Written",
    request,
    millis: Duration.toMillis(took),
    ...(failure === undefined ? {} : { failure })
  })
})

const statusOf = Effect.fnUntraced(function* (group: Group) {
  const { election } = yield* AgentElection
  const membership = yield* Membership
  const { leader, term } = yield* group.election.leadership
  const members = yield* membership.members
  const agentsLeader = election === undefined ? undefined : (yield* election.leadership).leader
  return {
    members: members.map(({ id, state }) => ({ id, state })),
    term,
    ...(leader === undefined ? {} : { leader }),
    ...(agentsLeader === undefined ? {} : { agentsLeader })
  } satisfies NodeStatus
})
