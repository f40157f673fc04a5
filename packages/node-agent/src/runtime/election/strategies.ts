/** The election among the agents that `election.strategy` names. */
import { join } from "node:path"

import {
  ChangingVoters,
  Election,
  FilePromiseStore,
  FollowedElection,
  HeartbeatLeaseTransport,
  LeasedQuorumElection,
  type NoteFileFailed,
  PromiseStore,
  type PromiseStoreFailed,
  VotersNote,
  watchConfigs
} from "@coterie/election"
import { configOf } from "@coterie/election/internal/core/leasedQuorumState"
import { Heartbeats, OptionInvalid } from "@coterie/membership"
import { Cause, Duration, Effect, Layer, Schedule, Schema, Stream } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { votersOf } from "../../config/voters.ts"
import { type OwnList, termFloor, voterIds } from "../../peers/agents/core/ownList.ts"
import type { KeptAgents } from "../../peers/agents/keepList.ts"
import type { ElectionStrategy } from "./AgentElection.ts"
import { changingElection } from "./changingElection.ts"
import { noteFileOf } from "./namedNotes.ts"

/** The strategy that every agent has. A node without a vote follows the election. */
export const builtInStrategies = (agents: KeptAgents): Readonly<Record<string, ElectionStrategy>> => ({
  voters: {
    layer: (config) => {
      const layerFor = (own: OwnList) =>
        own.votes
          ? Layer.provide(leased(config, own), changingVoters(agents))
          : followed(agents.config(), agents.part.joins && own.version === 0 ? undefined : own.list.version)
      return agents.canChange
        ? Layer.provideMerge(markFounder(agents), changingElection(agents, layerFor))
        : layerFor(agents.current())
    },
    note: (config) => votersNote(config, agents),
    namedNote: (config, name) => votersNote(config, agents, name)
  }
})

const votersNote = (config: RuntimeConfig, agents: KeptAgents, name?: string) =>
  Layer.unwrap(
    Effect.map(openStateFolder(config), (folder) => VotersNote.layer({ file: join(folder, noteFileOf(name)), name }))
  ).pipe(
    Layer.provide(changingVoters(agents)),
    Layer.catchTag("NoteFileFailed", (failure) => Layer.effectContext(damagedNote(failure)))
  )

const listedIn = ({ list, votes }: OwnList) => (votes ? { version: list.version, ids: voterIds(list) } : undefined)

const changingVoters = (agents: KeptAgents) =>
  Layer.succeed(ChangingVoters, {
    current: () => listedIn(agents.current()),
    changes: Stream.map(agents.changes, listedIn)
  })

/** `listVersion` is undefined for an agent that joins, whose list differs from the others' until it is added. */
const followed = (config: RuntimeConfig, listVersion: number | undefined) => {
  const { election, membership } = config
  const voters = votersOf(config)
  const configured = configOf(voters, { leaseMillis: Duration.toMillis(election.lease) }, listVersion)
  return Layer.merge(
    FollowedElection.layer({
      voters,
      interval: membership.interval,
      deadAfter: membership.deadAfter
    }),
    // A node with a different list of voters may see a different leader.
    listVersion === undefined
      ? Layer.empty
      : Layer.effectDiscard(Effect.flatMap(Heartbeats, (heartbeats) => watchConfigs(heartbeats, configured)))
  )
}

const leased = (config: RuntimeConfig, own: OwnList) => {
  const { cooldown, lease } = config.election
  return LeasedQuorumElection.layer({
    cooldown,
    lease,
    // Time for the preferred candidate's bid to arrive.
    defer: Duration.times(config.membership.interval, 0.5)
  }).pipe(
    Layer.provide(HeartbeatLeaseTransport.layer),
    Layer.provide(promiseAboveRecovery(own)),
    Layer.provide(storedPromise(config)),
    Layer.catchTag("PromiseStoreFailed", (failure) => Layer.effectContext(damaged(failure))),
    Layer.catchCause((cause) => Layer.effectContext(explainRefusal(cause)))
  )
}

/** The election refuses a list of voters that could elect a second leader. */
const explainRefusal = (cause: Cause.Cause<AgentFailed>): Effect.Effect<never, AgentFailed> => {
  const defect = Cause.squash(cause)
  return Schema.is(OptionInvalid)(defect) && defect.option === "voters"
    ? Effect.fail(new AgentFailed({ key: "election.voters", detail: defect.detail }))
    : Effect.failCause(cause)
}

/** The highest term for which this agent has voted. */
export const storedPromise = (config: RuntimeConfig): Layer.Layer<PromiseStore, AgentFailed> =>
  Layer.unwrap(Effect.map(openStateFolder(config), (folder) => FilePromiseStore.layer(join(folder, "promise.json"))))

/**
 * The floor needs no saving, because it is on disk with the list. Every quorum of a later list knows a higher term, so
 * a voter that joins then stays without a promise, and need not wait as after a restart.
 */
const promiseAboveRecovery = (own: OwnList) =>
  Layer.effect(
    PromiseStore,
    PromiseStore.useSync((store) => ({
      ...store,
      load: Effect.map(store.load, (promised) =>
        promised === 0 && own.list.version > termFloor(own) ? 0 : Math.max(promised, termFloor(own))
      )
    }))
  )

/** The file must not simply be deleted: a node that forgot its promise could help to elect a second leader. */
const damaged = ({ message }: PromiseStoreFailed) =>
  new AgentFailed({
    key: "node.stateFolder",
    detail: `${message}; restore the file, or write {"promised": N} into it, N not below the highest term that any other node shows`
  })

const damagedNote = ({ message, path }: NoteFileFailed) =>
  new AgentFailed({
    key: "node.stateFolder",
    detail: `${message}; replace ${path} with a copy from the agents' leader`
  })

/**
 * A voter records that it has voted under the configured list: rule 6 of `@coterie/election/internal/core/voterList`.
 * Watches the election until this agent has lent its vote to a leader, or uses a stored list.
 */
const markFounder = (agents: KeptAgents): Layer.Layer<never, never, Election> =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const { explain, self } = yield* Election
      // Its own bid does not count: a voter with an empty directory may bid before it hears of a stored list.
      const poll = Effect.flatMap(explain, ({ members }) =>
        mayBecomeFounder(agents) && members.some(({ grants, id }) => id === self && grants === true)
          ? agents.becomeFounder
          : Effect.void
      )
      yield* poll.pipe(
        Effect.tapError(({ message }) => Effect.logWarning(message)),
        Effect.retry(Schedule.spaced("1 minute")),
        Effect.repeat({ while: () => mayBecomeFounder(agents), schedule: Schedule.spaced("200 millis") }),
        Effect.forkScoped
      )
    })
  )

const mayBecomeFounder = (agents: KeptAgents): boolean =>
  agents.current().votes && agents.current().list.version === 0 && !agents.isFounder()
