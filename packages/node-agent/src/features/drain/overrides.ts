/** What operators decided about the cluster: where the agents keep it, and what this node does about it. */
import { existsSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join } from "node:path"

import { Election, type NoteFileFailed, VotersNote } from "@coterie/election"
import { replaceFile } from "@coterie/membership/replaceFile"
import { Decisions, LeaderDecisions } from "@coterie/rebalancer"
import { Context, Effect, Layer, Stream } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import type { AgentConfig } from "../../AgentConfig.ts"
import { AgentFailed } from "../../AgentFailed.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { Health } from "../../Health.ts"
import type { Ground } from "../../runtime/cluster/startCluster.ts"
import { drainActions } from "../../runtime/drain.ts"
import { openStateFolder } from "../../runtime/stateFolder.ts"
import { type Evacuation, makeEvacuation } from "../locality/evacuation.ts"
import { describeDecision } from "./describeOverride.ts"

type Blocks = AgentBlocks["Service"]

/** Why an agent with this configuration heeds no decisions about the cluster, and what to do; undefined when it does. */
export const whyNoDecisions = (config: AgentConfig): string | undefined => {
  if (config.election.strategy !== "leased")
    return "this needs election.strategy: leased, whose voters keep what operators decide"
  return arePeersProven(config) || isAlone(config)
    ? undefined
    : "agents without keys take no orders from each other; set membership.keys_file on all nodes"
}

const isAlone = (config: AgentConfig): boolean =>
  config.membership.mode !== "swim" && config.membership.peers.every(({ id }) => id === config.node.id)

/** The decisions, kept by the voters beside their promises; undefined where this node heeds none. */
export const agentDecisions = Effect.fnUntraced(function* (
  config: AgentConfig,
  ground: Context.Context<Ground>,
  election: Election["Service"]
) {
  if (whyNoDecisions(config) !== undefined) return undefined
  const file = join(yield* openStateFolder(config), "decisions.json")
  const built = yield* LeaderDecisions.layer.pipe(
    Layer.provide([VotersNote.layer({ file }), Layer.succeed(Election, election)]),
    Layer.provide(Layer.succeedContext(ground)),
    Layer.build,
    Effect.mapError(damaged)
  )
  return Context.get(built, Decisions)
})

const damaged = ({ message, path }: NoteFileFailed) =>
  new AgentFailed({
    key: "node.stateFolder",
    detail: `${message}; put a copy of the file from the agent that leads in place of ${path}`
  })

type Obeying = Pick<Blocks, "config" | "decisions" | "events" | "locality" | "membership">

/** Has this node withdraw and pause its moves when operators ask for it, here or for the whole cluster, until the scope closes. */
export const heedOperators = Effect.fnUntraced(function* (blocks: Obeying) {
  const health = yield* Health
  const evacuation = makeEvacuation(blocks.locality)
  if (health.onDrain !== undefined) yield* health.onDrain(drainActions(blocks, evacuation))
  if (blocks.decisions !== undefined) yield* heedDecisions(blocks.decisions, blocks, evacuation)
})

/** Drains this node, pauses its moves and records events as operators decide. */
const heedDecisions = Effect.fnUntraced(function* (
  decisions: Decisions["Service"],
  { config, events, membership }: Pick<Blocks, "config" | "events" | "membership">,
  evacuation: Evacuation
) {
  const health = yield* Health
  const followDecision = (drained: boolean) => health.followDecision?.(drained) ?? Effect.void
  const { isThere, keep } = drainMark(yield* openStateFolder(config))
  if (isThere) yield* followDecision(true)
  yield* decisions.changes.pipe(
    // Until this node has heard from the others, it goes on as before its restart.
    Stream.filter(({ version }) => version > 0),
    Stream.runForEach(
      Effect.fnUntraced(function* ({ drained, paused }) {
        const isDrained = drained.includes(membership.self)
        // Moves stop before the disk is waited for.
        yield* evacuation.pause(paused !== null)
        if (!isDrained) yield* followDecision(false)
        yield* keep(isDrained)
        if (isDrained) yield* followDecision(true)
      })
    ),
    Effect.forkScoped
  )
  yield* Effect.forkScoped(
    Stream.runForEach(decisions.decisionsMade ?? Stream.empty, (decision) =>
      events.record({ _tag: "notice", notice: "Decision", reason: describeDecision(decision) })
    )
  )
})

/** An empty file that is there while this node is drained, so that a restart takes no work before it has heard from the others. */
const drainMark = (folder: string) => {
  const path = join(folder, "drained")
  return {
    isThere: existsSync(path),
    keep: (drained: boolean) =>
      Effect.ignore(
        Effect.tryPromise(() => (drained ? replaceFile(path, "") : rm(path, { force: true }))),
        { log: "Warn" }
      )
  }
}
