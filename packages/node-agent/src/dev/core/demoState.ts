/** What the demo knows from the reports of its nodes, and whether its leader is well placed by now. */

/** A member as one node sees it. */
export interface SeenMember {
  readonly id: string
  readonly state: string
}

/** What one node sees; see `NodeStatus`. */
export interface SeenStatus {
  readonly members: ReadonlyArray<SeenMember>
  readonly agentsLeader?: string | undefined
  readonly leader?: string | undefined
  readonly term: number
  readonly shards?: ReadonlyArray<number> | undefined
}

/** A decision of one node's agent about the group, in the terms of the view. */
export interface SeenDecision {
  readonly node: string
  /** The node led when its agent decided; other agents only note who leads. */
  readonly leads: boolean
  readonly term: number | undefined
  readonly row: Readonly<Record<string, number>>
  /** What was done and why, in one sentence. */
  readonly sentence: string
  /** The same for decisions that differ in measured numbers only. */
  readonly gist: string
  /** Set when leadership was handed over or tried to be. */
  readonly transfer: SeenTransfer | undefined
  /** The agent beside the leader found no better voter. */
  readonly wellPlaced: boolean
}

/** A transfer that was called. */
export interface SeenTransfer {
  readonly from: string
  readonly to: string
  readonly outcome: string
  readonly tookMillis: number
}

/** One write through the writer's node. */
export interface WriteSample {
  /** Who led when it began and when it ended; undefined when that was not one node. */
  readonly leader: string | undefined
  readonly through: string
  readonly millis: number
  readonly failure: string | undefined
  /** When it ended, since the demo began. */
  readonly atMillis: number
}

/** A strong read and a bounded read at the node that led first. */
export interface ReadSample {
  /** Who led during both. */
  readonly leader: string
  readonly strongMillis: number
  readonly boundedMillis: number
}

/** How old the demo's bounded reads may be. */
export const stalenessSeconds = 2

/**
 * `stopped` freezes the process, `cut` and `slow` act on its links, and `busy` loads the shards that it owns at that
 * moment.
 */
export const faults = ["killed", "stopped", "cut", "slow", "busy"] as const

/** One of `faults`. */
export type Fault = (typeof faults)[number]

/** One node of the demo. */
export interface DemoNode {
  readonly id: string
  readonly phase: "starting" | "running" | "dead"
  readonly opsUrl: string | undefined
  readonly status: SeenStatus | undefined
  /** What a dead process wrote last; empty for nothing. */
  readonly lastWords: string
  /** Without `killed`, which is its phase. */
  readonly faults: ReadonlyArray<Fault>
}

/** Everything the demo knows. */
export interface DemoState {
  readonly nodes: ReadonlyArray<DemoNode>
  /** Who led at the start. */
  readonly firstLeader: string
  /** The latest writes, oldest first. */
  readonly writes: ReadonlyArray<WriteSample>
  /** The latest reads, oldest first. */
  readonly reads: ReadonlyArray<ReadSample>
  /** Writes that were not acknowledged, since the start. */
  readonly failedWrites: number
  /** The latest decisions of agents beside the leader, oldest first; one that says the same again is left out. */
  readonly decisions: ReadonlyArray<SeenDecision>
  /** Each node's newest decision. */
  readonly newest: Readonly<Record<string, SeenDecision>>
}

/** What changes it. */
export type DemoEvent =
  | { readonly _tag: "Spawned"; readonly node: string }
  | { readonly _tag: "Started"; readonly node: string; readonly opsUrl: string }
  | { readonly _tag: "Seen"; readonly node: string; readonly status: SeenStatus }
  | { readonly _tag: "Died"; readonly node: string; readonly lastWords: string }
  | { readonly _tag: "Hurt"; readonly node: string; readonly faults: ReadonlyArray<Fault> }
  | { readonly _tag: "Decided"; readonly decision: SeenDecision }
  | { readonly _tag: "Read"; readonly sample: ReadSample }
  | { readonly _tag: "Wrote"; readonly sample: WriteSample }

const writesKept = 5000
const readsKept = 1000
const decisionsKept = 200

/** A demo of which nothing is known yet. */
export const emptyDemo = (ids: ReadonlyArray<string>, firstLeader: string): DemoState => ({
  nodes: ids.map((id) => ({
    id,
    phase: "starting",
    opsUrl: undefined,
    status: undefined,
    lastWords: "",
    faults: []
  })),
  firstLeader,
  writes: [],
  reads: [],
  failedWrites: 0,
  decisions: [],
  newest: {}
})

/** The state after an event. */
export const observe = (state: DemoState, event: DemoEvent): DemoState => {
  switch (event._tag) {
    case "Spawned":
      return changeNode(state, event.node, { phase: "starting", status: undefined, lastWords: "" })
    case "Started":
      return changeNode(state, event.node, { phase: "running", opsUrl: event.opsUrl })
    case "Seen":
      return changeNode(state, event.node, { status: event.status })
    case "Died":
      return changeNode(state, event.node, { phase: "dead", status: undefined, lastWords: event.lastWords })
    case "Hurt":
      return changeNode(state, event.node, { faults: event.faults })
    case "Decided":
      return decide(state, event.decision)
    case "Read":
      return { ...state, reads: [...state.reads, event.sample].slice(-readsKept) }
    case "Wrote":
      return {
        ...state,
        writes: [...state.writes, event.sample].slice(-writesKept),
        failedWrites: state.failedWrites + (event.sample.failure === undefined ? 0 : 1)
      }
  }
}

/** Whether the node runs and can reach the others. */
export const isPresent = ({ faults, phase }: DemoNode): boolean =>
  phase === "running" && !faults.includes("stopped") && !faults.includes("cut")

const decide = (state: DemoState, decision: SeenDecision): DemoState => {
  const repeated = state.newest[decision.node]?.gist === decision.gist
  return {
    ...state,
    newest: { ...state.newest, [decision.node]: decision },
    decisions: repeated || !decision.leads ? state.decisions : [...state.decisions, decision].slice(-decisionsKept)
  }
}

const changeNode = (state: DemoState, id: string, change: Partial<DemoNode>): DemoState => ({
  ...state,
  nodes: state.nodes.map((node) => (node.id === id ? { ...node, ...change } : node))
})

/** Nodes whose process runs and has reported. */
export const reportingNodes = ({ nodes }: DemoState): ReadonlyArray<DemoNode & { readonly status: SeenStatus }> =>
  nodes.flatMap((node) => (isPresent(node) && node.status !== undefined ? [{ ...node, status: node.status }] : []))

/** Through whom writes go: the first running node that was not the first leader, or that one when no other runs. */
export const writerNode = ({ firstLeader, nodes }: DemoState): string | undefined => {
  const running = nodes.filter(isPresent).map(({ id }) => id)
  return running.find((id) => id !== firstLeader) ?? running[0]
}

/** What all running nodes agree on, or undefined. */
const agreed = <A>(state: DemoState, read: (status: SeenStatus) => A | undefined): A | undefined => {
  const [first, ...others] = reportingNodes(state).map(({ status }) => read(status))
  return others.every((other) => other === first) ? first : undefined
}

/** The group's leader, when all running nodes name the same. */
export const agreedLeader = (state: DemoState): string | undefined => agreed(state, ({ leader }) => leader)

/** The agents' leader, when all running nodes name the same. */
export const agreedAgentsLeader = (state: DemoState): string | undefined =>
  agreed(state, ({ agentsLeader }) => agentsLeader)

/** The term of the group as of the node that is farthest on; 0 when nothing is known. */
export const latestTerm = (state: DemoState): number =>
  Math.max(0, ...reportingNodes(state).map(({ status }) => status.term))

/** Latencies in ms of the acknowledged writes that this node led. */
export const writesLedBy = (state: DemoState, leader: string | undefined): ReadonlyArray<number> =>
  state.writes.flatMap((write) =>
    leader !== undefined && write.leader === leader && write.failure === undefined ? [write.millis] : []
  )

/** The reads that ran while this node led. */
export const readsUnder = ({ reads }: DemoState, leader: string | undefined): ReadonlyArray<ReadSample> =>
  reads.filter((read) => read.leader === leader)

/** The newest decision of the agent beside this node. */
export const newestDecision = ({ newest }: DemoState, node: string | undefined): SeenDecision | undefined =>
  node === undefined ? undefined : newest[node]

/** A decision on one line. */
export const decisionLine = ({ node, sentence }: SeenDecision): string => `${node}: ${sentence}`

/** Fewest writes by which a leader is judged. */
const writesNeeded = { before: 3, after: 20 } as const
const readsNeeded = 3

/** Why the first leader must stay for now, or undefined when it can be compared with the next. */
export const whyFirstLeaderNotMeasured = (state: DemoState): string | undefined => {
  const { firstLeader } = state
  const writes = writesLedBy(state, firstLeader).length
  if (writes < writesNeeded.before) return `${firstLeader} led for too few writes to compare: ${writes}`
  const reads = readsUnder(state, firstLeader).length
  return reads < readsNeeded ? `${firstLeader} led for too few reads to compare: ${reads}` : undefined
}

/** Why the demo is not done yet, or undefined when its leader is well placed and measured. */
export const whyNotPlaced = (state: DemoState): string | undefined => {
  const unreported = state.nodes.find(({ id }) => !reportingNodes(state).some((node) => node.id === id))
  if (unreported !== undefined) return `${unreported.id} has not reported`
  const doubt = reportingNodes(state).flatMap(({ id, status }) =>
    status.members
      .filter((member) => member.state !== "alive")
      .map((member) => `${id} sees ${member.id} ${member.state}`)
  )[0]
  if (doubt !== undefined) return doubt
  if (agreedAgentsLeader(state) === undefined) return "the agents have not elected a leader"
  return whyLeaderNotPlaced(state)
}

const whyLeaderNotPlaced = (state: DemoState): string | undefined => {
  const leader = agreedLeader(state)
  if (leader === undefined) return "the nodes do not agree on a leader of the group"
  const decision = newestDecision(state, leader)
  if (decision === undefined) return `the agent of the leader ${leader} has not decided anything yet`
  if (decision.term !== latestTerm(state) || !decision.wellPlaced) return `${leader} leads: ${decision.sentence}`
  return whyFirstLeaderNotMeasured(state) ?? whyNextLeaderNotMeasured(state, leader)
}

const whyNextLeaderNotMeasured = (state: DemoState, leader: string): string | undefined => {
  const writes = writesLedBy(state, leader).length
  if (writes < writesNeeded.after) return `only ${writes} writes were measured with ${leader} as leader`
  const reads = readsUnder(state, leader).length
  return reads < readsNeeded ? `only ${reads} reads were measured with ${leader} as leader` : undefined
}
