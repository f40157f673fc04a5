/** Hosts and their coordinator without a network: every message is answered at once, and as JSON, as on the wire. */
import type { Plan } from "../../src/planner/core/model/plan.ts"
import type { ClusterSnapshot } from "../../src/planner/core/model/snapshot.ts"
import { planShards } from "../../src/planner/core/planShards.ts"
import { startCoordinator, stepCoordinator } from "../../src/shards/coordinator/core/coordinator.ts"
import type { CoordinatorEvent, ShardDecisions } from "../../src/shards/coordinator/core/coordinatorState.ts"
import type { Answer, KindSettings } from "../../src/shards/core/messages.ts"
import { hostDeadlineMillis, startHost, stepHost } from "../../src/shards/host/core/host.ts"
import type { HostEffect, HostEvent, HostOptions } from "../../src/shards/host/core/hostState.ts"

const timing = { intervalMillis: 1000, leaseMillis: 7500, waitMillis: 7500 }

const planByNumber = (snapshot: ClusterSnapshot): Plan => planShards(snapshot, { maxMoves: Infinity })

export const makeCluster = (settings: Partial<KindSettings> = {}, planner = planByNumber) => {
  const space = { name: "rooms", shards: 12, ...settings }
  const hosts = new Map<string, ReturnType<typeof startHost>>()
  const effects: Array<HostEffect & { readonly node: string }> = []
  /** Keeps the record of hosts. */
  const store: { isDown: boolean; hosts?: string | undefined } = { isDown: false }
  let nowMillis = 0
  let bytesMax = 0
  let coordinator = startCoordinator({ term: 1, timing, earlierMillis: 0 }, nowMillis)
  const overWire = <A>(message: A): A => {
    const json = JSON.stringify(message)
    bytesMax = Math.max(bytesMax, json.length)
    return JSON.parse(json) as A
  }

  const coordinate = (event: CoordinatorEvent): Answer | undefined => {
    let answer: Answer | undefined
    for (const effect of stepCoordinator(coordinator, event, nowMillis)) {
      if (effect._tag === "Ask") tell(effect.to, { _tag: "Asked", from: "leader", ask: overWire(effect.ask) })
      if (effect._tag === "Answer") answer = effect.answer
      if (effect._tag === "Record" && !store.isDown) {
        store.hosts = effect.hosts
        coordinate({ _tag: "Recorded" })
      }
      if (effect._tag === "Plan") {
        coordinate({ _tag: "Planned", space: effect.space, plan: planner(effect.snapshot) })
      }
    }
    return answer
  }

  /** Finalizers end at once, unless the test holds them up. */
  const held = new Set<string>()
  const tell = (node: string, event: HostEvent): void => {
    const host = hosts.get(node)
    if (host === undefined) return
    for (const effect of stepHost(host, event, nowMillis)) {
      effects.push({ ...effect, node })
      if (effect._tag === "Renew") {
        const answer = coordinate({ _tag: "Renewed", from: node, renewal: overWire(effect.renewal) })
        if (answer !== undefined) tell(node, { _tag: "Answered", answer: overWire(answer) })
      } else if (effect._tag === "Stop" && !held.has(node)) {
        tell(node, { _tag: "WorkEnded", shard: effect.shard, token: effect.token })
      }
    }
  }

  const members = () => [...hosts.keys()].map((node) => ({ node, isAlive: true }))
  return {
    hosts,
    effects,
    held,
    store,
    tell,
    coordinate,
    get bytesMax() {
      return bytesMax
    },
    get coordinator() {
      return coordinator
    },
    get nowMillis() {
      return nowMillis
    },
    join(node: string, options: Partial<HostOptions> = {}): void {
      const run = `${node} ${nowMillis}`
      const started = { space, run, capacity: 1, handOverMillis: 10_000, intervalMillis: 1000, drift: 0.025 }
      hosts.set(node, startHost({ ...started, ...options }, nowMillis))
      coordinate({ _tag: "Members", members: members() })
    },
    crash: (node: string) => hosts.delete(node),
    decide: (decisions: Partial<ShardDecisions>) =>
      coordinate({ _tag: "Decided", decisions: { drained: [], pins: [], paused: false, ...decisions } }),
    /** Another process leads from now on. */
    replaceCoordinator(term: number, earlierHosts?: string, earlierMillis = timing.waitMillis): void {
      coordinator = startCoordinator({ term, timing, earlierMillis, earlierHosts }, nowMillis)
      coordinate({ _tag: "Members", members: members() })
    },
    pass(millis: number): void {
      for (const end = nowMillis + millis; nowMillis < end; nowMillis++) {
        if (nowMillis >= coordinator.tickAtMillis) coordinate({ _tag: "Tick" })
        for (const [node, host] of hosts) if (nowMillis >= hostDeadlineMillis(host)) tell(node, { _tag: "Tick" })
      }
    },
    /** How many shards each node runs. */
    counts: () => Object.fromEntries([...hosts].map(([node, { shards }]) => [node, shards.size]))
  }
}
