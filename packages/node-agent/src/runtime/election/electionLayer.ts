/** Starts the agents' election, and provides it to the features and to the libraries' layers. */
import { hash } from "node:crypto"
import { join } from "node:path"

import { answerFollowers, campaign, Election, LeaderLease, LeaderNote, makeClusterLeader } from "@coterie/election"
import { countsInFile } from "@coterie/election/internal/stateFile"
import { Membership } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Context, Duration, Effect, Layer, Schedule, Stream } from "effect"

import { openStateFolder } from "../../config/files/stateFolder.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { hasVote, noVoteNotice } from "../../config/voters.ts"
import { Health } from "../../Health.ts"
import { type ClusterServices, PeerNetwork } from "../../peers/PeerNetwork.ts"
import { withholdLeadership } from "../drain.ts"
import { EventLog } from "../events/EventLog.ts"
import { AgentElection, type ElectionStrategy } from "./AgentElection.ts"
import { timeLeaderless } from "./missingLeader.ts"
import { trackNotes } from "./namedNotes.ts"
import { watchStateDisks } from "./stateDisks.ts"
import { builtInStrategies } from "./strategies.ts"

/** `strategies` are those of the features. */
export const electionLayer = (config: RuntimeConfig, strategies: Readonly<Record<string, ElectionStrategy>>) =>
  Layer.effect(
    AgentElection,
    PeerNetwork.use(({ agents }) => {
      const strategy = { ...builtInStrategies(agents), ...strategies }[config.election.strategy]
      return strategy === undefined ? Effect.succeed(noElection) : startElection(config, strategy)
    })
  )

const endlessLease: LeaderLease["Service"] = {
  term: 0,
  token: undefined,
  check: Effect.void,
  remaining: Effect.succeed(Duration.infinity)
}

/** The agent keeps leading, because a bug in one feature must not interrupt the others or the coordinator of shards. */
const restartAfterDefect = keepRunning("leader", undefined, "1 second")

const noElection: AgentElection["Service"] = {
  election: undefined,
  clusterLeader: undefined,
  leaderlessMillis: Effect.succeed(0),
  note: undefined,
  whileLeading: (task) =>
    task.pipe(Effect.provideService(LeaderLease, endlessLease), restartAfterDefect, Effect.forkScoped, Effect.asVoid)
}

const startElection = Effect.fnUntraced(function* (config: RuntimeConfig, strategy: ElectionStrategy) {
  const notice = noVoteNotice(config)
  if (notice !== undefined) yield* Effect.logWarning(notice, { event: "election.no_vote" })
  const built = yield* Layer.build(strategy.layer(config))
  const given = Context.get(built, Election)
  // Not a copy, because an election whose voters change has getters.
  const election = Object.assign(given, { shardCounts: agentCounts(config, given) })
  const { agents, calls } = yield* PeerNetwork
  yield* Effect.forkScoped(withholdLeadership(election, { agents, membership: yield* Membership }))
  const votes = () => (config.election.strategy === "voters" ? agents.current().votes : hasVote(config))
  const clusterLeader = yield* makeClusterLeader(election, calls, votes)
  yield* answerFollowers(election, calls, votes)
  yield* recordLeaderEvents(election)
  const untilJoined = yield* makeJoinWait
  const namedNote = strategy.namedNote?.bind(strategy)
  const service: AgentElection["Service"] = {
    election,
    clusterLeader,
    ...(yield* timeLeaderless(election)),
    note: strategy.note?.(config).pipe(Layer.provide(Layer.succeedContext(built))),
    namedNotes:
      namedNote && trackNotes((name) => namedNote(config, name).pipe(Layer.provide(Layer.succeedContext(built)))),
    stateDisks:
      config.election.strategy === "voters" && (agents.canChange || votes())
        ? yield* watchStateDisks(config)
        : undefined,
    whileLeading: (task) =>
      campaign(Effect.andThen(untilJoined, restartAfterDefect(task))).pipe(
        Effect.provideService(Election, election),
        Effect.forkScoped,
        Effect.asVoid
      )
  }
  return service
})

type ShardCounts = NonNullable<Election["Service"]["shardCounts"]>

/**
 * Stores how many shards each kind has: with the election if it has a place, and in the state directory in any case. So
 * an agent without a vote remembers the counts too, and so does one whose `election.strategy` has changed.
 */
const agentCounts = (config: RuntimeConfig, { shardCounts }: Election["Service"]): ShardCounts => {
  const own = Effect.map(openStateFolder(config), (folder) => countsInFile(join(folder, "promise.json")))
  return {
    read: Effect.fnUntraced(function* (kind) {
      return (yield* shardCounts?.read(kind) ?? Effect.undefined) ?? (yield* (yield* own).read(kind))
    }),
    keep: (kind, shards) =>
      Effect.all(
        [
          shardCounts?.keep(kind, shards) ?? Effect.void,
          Effect.ignore(Effect.flatMap(own, (file) => file.keep(kind, shards)))
        ],
        { concurrency: 2, discard: true }
      )
  }
}

/** After a restart an agent may lead at once. Its tasks would take the members that it has not met yet for dead. */
const makeJoinWait = Effect.gen(function* () {
  const { startup } = yield* Health
  const { members } = yield* Membership
  const { swim } = yield* PeerNetwork
  // Under SWIM, any node may turn out to be a member.
  const isAlone = Effect.map(members, ({ length }) => swim === undefined && length === 1)
  return Effect.zipWith(isAlone, startup, (alone, phase) => alone || phase === undefined).pipe(
    Effect.repeat({ until: (hasJoined) => hasJoined, schedule: Schedule.spaced("50 millis") })
  )
})

const recordLeaderEvents = Effect.fnUntraced(function* (election: Election["Service"]) {
  const events = yield* EventLog
  let known: string | undefined
  yield* Stream.runForEach(election.changes, ({ leader, term }) => {
    if (leader === known) return Effect.void
    known = leader
    return events.record({ _tag: "leader", leader, term })
  }).pipe(Effect.forkScoped({ startImmediately: true }))
})

/**
 * A name may be too long for a call, or unfit for a file. The hash also keeps these notes apart from those of
 * `namedNotes`. Stored data depends on this.
 */
const noteNameOf = (name: string): string =>
  `${name.replaceAll(/[^a-z\d]/g, "-").slice(0, 32)}-${hash("sha256", name).slice(0, 12)}`

const needsName = "in an agent, a LeaderNote needs a name; open the note that its method named returns"

/** `Election` and `LeaderNote`, as far as the strategy has them. */
export const electedServices = Effect.gen(function* () {
  const { election, namedNotes } = yield* AgentElection
  const services = yield* Effect.context<ClusterServices>()
  const elected: Context.Context<never> = election ? Context.make(Election, election) : Context.empty()
  if (namedNotes === undefined) return elected
  const all: Context.Context<never> = Context.add(elected, LeaderNote, {
    open: Effect.die(new Error(needsName)),
    named: (name) =>
      Effect.flatMap(Effect.scope, (scope) =>
        Effect.provideContext(Layer.buildWithScope(namedNotes.layer(noteNameOf(name)), scope), services)
      ).pipe(Effect.map(Context.get(LeaderNote)), Effect.orDie)
  })
  return all
})
