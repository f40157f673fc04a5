/**
 * This agent's list of agents, in `agents.json` of its state directory. The file does not exist until the list first
 * changes.
 */
import { randomUUID } from "node:crypto"
import { existsSync } from "node:fs"
import { readFile } from "node:fs/promises"
import { join } from "node:path"

import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, Predicate, Schema, Semaphore, Stream, SubscriptionRef } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { votersOf } from "../../config/voters.ts"
import { AgentList } from "./AgentList.ts"
import * as Core from "./core/ownList.ts"

/** The list of agents that this agent uses. */
export interface KeptAgents {
  /** Lists change only among agents that believe each other and keep overrides. */
  readonly canChange: boolean
  readonly part: Core.OwnPart
  current(): Core.OwnList
  /** `current`, then each change. */
  readonly changes: Stream.Stream<Core.OwnList>
  /** The configuration, with the peers and voters in use. */
  config(): RuntimeConfig
  /** The name of the state directory, which it gets when it is first asked for. */
  readonly folder: Effect.Effect<string, AgentFailed>
  /**
   * Whether this directory has lent its vote to a leader of the configured list. It then keeps its vote if it misses
   * the first stored list.
   */
  isFounder(): boolean
  /** Records that in the empty file `founder`. */
  readonly becomeFounder: Effect.Effect<void, AgentFailed>
  /** Whether `coterie replace` has given this agent the vote of another. */
  isAppointed(): boolean
  /** Records that. The agent votes once the leader has added it to the list. */
  readonly appoint: Effect.Effect<void, AgentFailed>
  /** Whether the leader has chosen this agent for the vote of a failed one. */
  isSpare(): boolean
  /** Records that. */
  readonly becomeSpare: Effect.Effect<void, AgentFailed>
  /** Uses a list that the leader's note has confirmed, unless it is an old one. */
  adopt(list: Core.AgentList): Effect.Effect<void, AgentFailed>
}

const Content = Schema.fromJsonString(
  Schema.Struct({
    folder: Schema.String,
    configured: AgentList,
    version: Schema.Natural,
    list: Schema.optional(AgentList),
    isAppointed: Schema.optional(Schema.Boolean),
    isSpare: Schema.optional(Schema.Boolean)
  })
)

/** The list of the configuration, for good. */
const configuredList = (config: RuntimeConfig): KeptAgents => {
  const { election, membership, node } = config
  const voters = election.strategy === "voters" ? votersOf(config).map((id) => ({ id })) : []
  const configured = { version: 0, peers: membership.peers, voters }
  const part = { self: node.id, configured, joins: membership.join === true }
  const own = Core.ownList(part, undefined)
  const refusal = Effect.fail(failed("keeps no list of agents"))
  return {
    canChange: false,
    part,
    current: () => own,
    changes: Stream.succeed(own),
    config: () => config,
    folder: refusal,
    isFounder: () => false,
    becomeFounder: refusal,
    isAppointed: () => false,
    appoint: refusal,
    isSpare: () => false,
    becomeSpare: refusal,
    adopt: () => refusal
  }
}

/** Fails with `AgentFailed` when the file is damaged, or the voters were edited unsafely. */
export const keepList = Effect.fnUntraced(function* (config: RuntimeConfig) {
  const fixed = configuredList(config)
  if (!arePeersProven(config) || !["voters", "store"].includes(config.election.strategy)) return fixed
  const { part } = fixed
  const { configured } = part
  const stateFolder = yield* openStateFolder(config)
  const path = join(stateFolder, "agents.json")
  const founderPath = join(stateFolder, "founder")
  // An agent that joins may have lost part of its directory.
  let isFounder = !part.joins && existsSync(founderPath)
  let kept = yield* start(path, configured)
  const own = yield* SubscriptionRef.make(Core.ownList(part, kept, isFounder))
  const current = () => SubscriptionRef.getUnsafe(own)
  const lock = yield* Semaphore.make(1)
  const change = Effect.fnUntraced(
    function* (next: (before: Core.KeptList) => Core.KeptList) {
      const after = next(kept ?? { folder: randomUUID(), configured, version: 0 })
      if (after !== kept) yield* write(path, after)
      kept = after
      if (after.version > current().version) yield* SubscriptionRef.set(own, Core.ownList(part, after, isFounder))
      return after
    },
    lock.withPermits(1),
    Effect.uninterruptible
  )
  const record = (flag: keyof Core.Appointment) =>
    Effect.asVoid(change((before) => (before[flag] === true ? before : { ...before, [flag]: true })))
  const agents: KeptAgents = {
    canChange: true,
    part,
    current,
    changes: SubscriptionRef.changes(own),
    config: () => withList(config, current().list),
    folder: Effect.map(
      change((same) => same),
      ({ folder }) => folder
    ),
    isFounder: () => isFounder,
    becomeFounder: Effect.map(writeText(founderPath, ""), () => void (isFounder = true)),
    isAppointed: () => kept?.isAppointed === true,
    appoint: record("isAppointed"),
    isSpare: () => kept?.isSpare === true,
    becomeSpare: record("isSpare"),
    adopt: (list) =>
      Effect.asVoid(
        change((before) => (list.version > before.version ? { ...before, version: list.version, list } : before))
      )
  }
  return agents
})

/** Whether this agent is waiting for the leader to change the list. */
export const awaitsChange = (agents: KeptAgents): boolean =>
  Core.needsChange(agents.part, agents.current(), agents.config().membership.mode === "heartbeat", {
    isAppointed: agents.isAppointed(),
    isSpare: agents.isSpare()
  })

/** Whether this agent should vote and cannot, as after a reinstall. */
export const awaitsVote = (agents: KeptAgents): boolean => {
  const { list, votes } = agents.current()
  const { part } = agents
  if (votes) return false
  return Core.voterIds(list).includes(part.self) || (Core.wantsVote(part, agents.isAppointed()) && awaitsChange(agents))
}

/**
 * Whether the stored list lacks the agent: it was replaced, or has yet to be added. With SWIM, the list need not name
 * every agent.
 */
export const isUnlisted = (agents: KeptAgents, agent: string = agents.part.self): boolean => {
  const { peers, version } = agents.current().list
  return version > 0 && agents.config().membership.mode === "heartbeat" && !peers.some(({ id }) => id === agent)
}

const withList = (config: RuntimeConfig, list: Core.AgentList): RuntimeConfig =>
  list.version === 0
    ? config
    : {
        ...config,
        membership: Object.assign({}, config.membership, { peers: list.peers }),
        election: { ...config.election, ...(list.voters.length > 0 && { voters: Core.voterIds(list) }) }
      }

const start = Effect.fnUntraced(function* (path: string, configured: Core.AgentList) {
  const found = yield* read(path)
  if (found === undefined) return undefined
  if (Core.isUnsafeEdit(found, configured))
    return yield* new AgentFailed({
      key: "election.voters",
      detail: `the agents have moved votes, and their stored list is [${Core.voterIds(found.list ?? configured).join(", ")}]; undo the edit, or write that list with at most one voter added or removed`
    })
  const kept = Core.afterEdits(found, configured)
  if (kept !== found) yield* write(path, kept)
  if (kept.list === undefined && kept.version > 0)
    yield* Effect.logWarning(
      "the edited list of voters replaces the list that the agents have stored; give every agent the same list",
      { event: "agents.edited", voters: Core.voterIds(configured) }
    )
  return kept
})

const read = (path: string) =>
  Effect.tryPromise(() => readFile(path, "utf8")).pipe(
    Effect.mapError(({ cause }) => (cause instanceof Error ? cause : String(cause))),
    Effect.flatMap(Schema.decodeEffect(Content)),
    Effect.map((kept): Core.KeptList => kept),
    Effect.catch((cause) => {
      const problem = `${path} cannot be read (${String(cause)})`
      if (!Predicate.hasProperty(cause, "code"))
        return failed(`${problem}; delete it and set membership.join: true, so that this agent joins again`)
      // A file that cannot be opened may be intact.
      return cause.code === "ENOENT" ? Effect.undefined : failed(problem)
    })
  )

const write = (path: string, kept: Core.KeptList) => writeText(path, `${JSON.stringify(kept)}\n`)

const writeText = (path: string, text: string) =>
  Effect.tryPromise({
    try: () => replaceFile(path, text),
    catch: (cause) => failed(`${path} cannot be written: ${String(cause)}`)
  })

const failed = (detail: string) => new AgentFailed({ key: "node.stateFolder", detail })
