/** The live view as text: nodes, the leader's round trips, writes, reads, decisions with their reasons. */
import { tableLines } from "../../cli/print/table.ts"
import {
  agreedLeader,
  agreedAgentsLeader,
  decisionLine,
  type DemoNode,
  type DemoState,
  newestDecision,
  latestTerm,
  readsUnder,
  reportingNodes,
  stalenessSeconds,
  writerNode,
  writesLedBy
} from "../core/demoState.ts"
import { percentile } from "../core/percentile.ts"

/** Writes and reads of which the view shows the median. */
const recentWrites = 50

const decisionsShown = 8

/** One screen, without colours; `footer` comes last. */
export const renderView = (state: DemoState, elapsedMillis: number, footer: string): string => {
  const decisions = state.decisions.slice(-decisionsShown)
  return [
    `coterie dev  ${Math.floor(elapsedMillis / 1000)} s`,
    "",
    ...tableLines(
      ["NODE", "STATE", "ROLE", "RTT FROM LEADER", "API"],
      state.nodes.map((node) => nodeRow(state, node))
    ),
    ...state.nodes.flatMap(({ id, lastWords }) => (lastWords === "" ? [] : [`${id} ended with: ${lastWords}`])),
    "",
    leaderLine(state),
    writeLine(state),
    ...readLines(state),
    "",
    "DECISIONS",
    ...(decisions.length === 0 ? ["  none yet"] : decisions.map((decision) => `  ${decisionLine(decision)}`)),
    "",
    footer,
    ""
  ].join("\n")
}

const nodeRow = (state: DemoState, { id, opsUrl, phase }: DemoNode): ReadonlyArray<string> => {
  const leader = agreedLeader(state)
  const roles = [
    ...(id === leader ? ["leader"] : []),
    ...(id === agreedAgentsLeader(state) ? ["agents' leader"] : []),
    ...(id === writerNode(state) ? ["writer"] : [])
  ]
  const rtt = newestDecision(state, leader)?.row[id]
  return [id, stateOf(state, id, phase), roles.join(", "), rtt === undefined ? "" : millis(rtt), opsUrl ?? ""]
}

/** What the other nodes believe, once the process itself runs or is dead. */
const stateOf = (state: DemoState, id: string, phase: DemoNode["phase"]): string => {
  if (phase === "starting") return phase
  const views = reportingNodes(state)
    .filter((node) => node.id !== id)
    .flatMap(({ status }) => status.members.filter((member) => member.id === id).map((member) => member.state))
  const beliefs = [...new Set(views)].toSorted().join("/")
  return phase === "dead" ? `down, seen ${beliefs || "by no node"}` : beliefs || "alone"
}

const leaderLine = (state: DemoState): string => {
  const leader = agreedLeader(state)
  return leader === undefined
    ? "The group demo has no agreed leader."
    : `The group demo is led by ${leader} in term ${latestTerm(state)}.`
}

const writeLine = (state: DemoState): string => {
  const writes = writesLedBy(state, agreedLeader(state)).slice(-recentWrites)
  const p50 = percentile(writes, 0.5)
  const p95 = percentile(writes, 0.95)
  return p50 === undefined || p95 === undefined
    ? "No write was acknowledged under this leader yet."
    : `Writes: p50 ${millis(p50)}, p95 ${millis(p95)} over the last ${writes.length}; ${state.failedWrites} failed since the start.`
}

const readLines = (state: DemoState): ReadonlyArray<string> => {
  const reads = readsUnder(state, agreedLeader(state)).slice(-recentWrites)
  const strong = percentile(
    reads.map(({ strongMillis }) => strongMillis),
    0.5
  )
  const bounded = percentile(
    reads.map(({ boundedMillis }) => boundedMillis),
    0.5
  )
  return strong === undefined || bounded === undefined
    ? []
    : [
        `Reads at ${state.firstLeader}: p50 ${millis(strong)} strong, ${millis(bounded)} with bounded_staleness:${stalenessSeconds}.`
      ]
}

const millis = (value: number): string => `${value.toFixed(1)} ms`
