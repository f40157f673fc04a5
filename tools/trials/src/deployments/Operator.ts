/**
 * Takes the steps of a seed, and reads from the servers what each command has done. It only records; `brokenDemands`
 * judges.
 */
import { setTimeout as pause } from "node:timers/promises"

import { drawFrom } from "../harness/randomNumbers.ts"
import type { Timeline } from "../harness/Timeline.ts"
import { failureOf } from "../harness/waiting.ts"
import type { Outcome } from "./core/brokenDemands.ts"
import type { Plan, Step } from "./core/planSeed.ts"
import { isSound } from "./core/settings.ts"
import type { Coterie, Ending, Interruption } from "./Coterie.ts"
import { type Deployment, type Group, leaderOf } from "./Deployment.ts"
import type { Node } from "./Node.ts"
import { Writers } from "./Writers.ts"

/** After a command has ended, each group must take a write within this time. NATS may need two elections. */
const recoveryMillis = 20_000
/** Sentinels leave a server that follows the wrong primary alone for their `failover-timeout`. */
const rejoinMillis = 90_000
/** The flags that an operator adds when a refusal names them. `--accept-unchecked` would waive the very demands. */
const consents = ["--allow-downtime", "--accept-loss"]

/** Its writers run from when it is made. */
export class Operator {
  readonly #plan: Plan
  readonly #deployment: Deployment
  readonly #coterie: Coterie
  readonly #timeline: Timeline
  readonly #writers: ReadonlyArray<Writers>

  constructor(plan: Plan, deployment: Deployment, coterie: Coterie, timeline: Timeline) {
    this.#plan = plan
    this.#deployment = deployment
    this.#coterie = coterie
    this.#timeline = timeline
    this.#writers = deployment.groups.map((group) => new Writers(group, deployment.beIdle !== undefined))
  }

  /** The number of writes that were acknowledged and not found lost. */
  get writes(): number {
    return this.#writers.reduce((sum, { count }) => sum + count, 0)
  }

  /** Waits until the cluster is whole and in its first layout. Gives the reason if it does not get there. */
  settle(): Promise<string | undefined> {
    return failureOf(async () => {
      await this.#deployment.restore?.()
      await this.#whole()
    }, rejoinMillis)
  }

  /** Yields each command of the step. */
  async *take(step: Step): AsyncGenerator<Outcome, void, void> {
    const { groups, nameOf } = this.#deployment
    const leader = await leaderOf(groups[0])
    const follower = groups[0].members.find((node) => node !== leader) ?? leader
    switch (step) {
      case "check":
        return yield await this.#ask(["check"])
      case "stop":
        yield await this.#stop(follower)
        return yield await this.#stop(leader)
      case "transfer":
        return yield await this.#change(["leader", groups[0].name, "--transfer", nameOf(follower), "--wait"])
      case "restart":
        yield* this.#restart()
        if (this.#plan.settings.includes("twice")) yield* this.#restartLeaderTwice(leader)
        return
      case "interrupt":
        return yield await this.#interrupt(leader)
      case "rollout":
        return yield await this.#rollOutHarm()
      case "decommission":
        return yield* this.#decommission()
    }
  }

  async #stop(node: Node): Promise<Outcome> {
    const { by } = this.#coterie
    const word = { node: this.#deployment.nameOf(node), host: node.host.ip, zone: node.host.zone }[by]
    const answer = await this.#ask(["ok-to-stop", ...(by === "node" ? [] : [`--${by}`]), word])
    if (answer.code !== 0) return answer
    const stopped = this.#coterie.nodesCalled(word)
    await Promise.all(stopped.map((one) => one.stop()))
    const unserved = await this.#unserved(this.#deployment.failoverMillis)
    if (unserved !== undefined) return { ...answer, unserved }
    for (const one of stopped) one.start()
    const incomplete = await failureOf(() => this.#whole(), rejoinMillis)
    // A plain stop may lose writes.
    if (incomplete === undefined) await this.#lost([])
    return { ...answer, incomplete }
  }

  async *#restart(): AsyncGenerator<Outcome, void, void> {
    const { restartCommand } = this.#coterie
    const flags: Array<string> = []
    for (;;) {
      const dryRun = await this.#ask(["restart", "--dry-run", ...flags, ...restartCommand])
      yield dryRun
      const isClean = dryRun.code === 0
      const named = consents.filter((flag) => !isClean && dryRun.said.includes(flag) && !flags.includes(flag))
      flags.push(...named)
      if (named.length > 0) continue
      const { nodes } = this.#deployment
      const pids = new Set(nodes.map(({ pid }) => pid))
      const outcome = await this.#change(["restart", `--wait=${isClean ? 90 : 10}s`, ...flags, ...restartCommand])
      const skipped = nodes.filter(({ pid }) => pids.has(pid)).map(({ name }) => name)
      return yield {
        ...outcome,
        followsCleanDryRun: isClean,
        skipped: skipped.length > 0 ? `${skipped.join(", ")} did not restart` : undefined
      }
    }
  }

  /** As after a mistake in its file. Redis holds no second election so soon. */
  async *#restartLeaderTwice(leader: Node): AsyncGenerator<Outcome, void, void> {
    const words = ["restart", this.#deployment.nameOf(leader), "--wait=90s", ...this.#coterie.restartCommand]
    for (let count = 0; count < 2; count++) yield await this.#change(words)
  }

  /** Only the leader restarts, so that the signal often comes during a handover. */
  async #interrupt(leader: Node): Promise<Outcome> {
    const draw = drawFrom(this.#plan.seed)
    const words = ["restart", this.#deployment.nameOf(leader), "--wait=30s", ...this.#coterie.restartCommand]
    const interruption = {
      signal: draw.pick(["SIGINT", "SIGTERM", "SIGHUP"] as const),
      afterMillis: draw.below(3000)
    } as const
    const outcome = await this.#change(words, { interruption })
    return { ...outcome, isInterrupted: outcome.code > 128 }
  }

  /** The command gives each node a harmful setting. Afterwards the operator takes it back by hand. */
  async #rollOutHarm(): Promise<Outcome> {
    const { afterHarm, harmful } = this.#deployment
    const before = await this.#state()
    const originals = new Map<Node, Node["command"]>()
    let harmedTurns = 0
    this.#coterie.whileDown = (nodes) => {
      for (const node of nodes) {
        const command = harmful(node)
        if (command === undefined) continue
        originals.set(node, node.command)
        node.command = command
      }
      if (nodes.some((node) => originals.has(node))) harmedTurns++
    }
    const ending = await this.#coterie.run(["restart", "--wait=60s", ...consents, ...this.#coterie.restartCommand])
    this.#coterie.whileDown = undefined
    const changed = await this.#changedSince(before)
    for (const [node, command] of originals) {
      await node.stop()
      node.command = command
      node.start()
    }
    await failureOf(async () => afterHarm?.(), recoveryMillis)
    await this.#forgetUnfinished(ending)
    // The setting may cost writes, and so may `--accept-loss`. Later steps must not be blamed for them.
    const incomplete = await failureOf(() => this.#whole(), rejoinMillis)
    if (incomplete === undefined) await this.#lost(consents)
    return { kind: "change", ...ending, ledAtStop: undefined, changed, harmedTurns, incomplete }
  }

  async *#decommission(): AsyncGenerator<Outcome, void, void> {
    const { groups, kind, leaving, nameOf, withAgent } = this.#deployment
    // Only agents change members, and never under Sentinel.
    if (withAgent.length === 0 || kind === "sentinel") return
    const removed = leaving ?? (await leaderOf(groups.at(-1) as Group))
    this.#coterie.agent = withAgent.find((node) => node !== removed)
    const words = ["decommission", nameOf(removed), "--allow-fewer"]
    const dryRun = await this.#ask([...words, "--dry-run"])
    yield dryRun
    // It would wait for ever behind a blocker.
    const interruption = { signal: "SIGINT", afterMillis: 90_000 } as const
    yield { ...(await this.#change(words, { interruption, removed })), followsCleanDryRun: dryRun.code === 0 }
  }

  /**
   * A replica may still be catching up after the last step, so a no is asked again: once, or longer if it would break a
   * demand.
   */
  async #ask(words: ReadonlyArray<string>): Promise<Outcome> {
    const before = await this.#state()
    let ending = await this.#coterie.run(words)
    // A throttled `check` that blames the cluster must not be hidden by a luckier one.
    const isFinal = ending.isThrottled === true && words[0] === "check"
    const retries = isSound(this.#plan.settings) ? 5 : 1
    for (let left = isFinal ? 0 : retries; ending.code !== 0 && left > 0; left--)
      ending = await pause(2000).then(() => this.#coterie.run(words))
    return { kind: "question", ...ending, changed: await this.#changedSince(before) }
  }

  async #change(
    words: ReadonlyArray<string>,
    { interruption, removed }: { readonly interruption?: Interruption; readonly removed?: Node } = {}
  ): Promise<Outcome> {
    const before = await this.#state()
    const start = performance.now()
    const leaders = await this.#leaders()
    const ending = await this.#coterie.run(words, interruption)
    const displaced = words[0] === "restart" ? await this.#displaced(leaders, ending) : undefined
    if (removed !== undefined && ending.code === 0) {
      removed.isRemoved = true
      await removed.stop()
      await this.#deployment.afterRemoval?.()
    }
    const unserved = await this.#unserved(recoveryMillis)
    const isIdle = this.#deployment.beIdle !== undefined
    const available = this.#writers.filter(({ group }) => group.onlyCopy === undefined && !isIdle)
    const pausedMillis = Math.max(0, ...available.map((writers) => writers.pausedSince(start)))
    const outcome = {
      kind: "change",
      ...ending,
      pausedMillis,
      displaced,
      changed: await this.#changedSince(before)
    } as const
    if (unserved !== undefined) return { ...outcome, unserved }
    await this.#forgetUnfinished(ending)
    // A former primary drops its last writes only when it follows the new one.
    const incomplete = await failureOf(() => this.#whole(), recoveryMillis)
    return { ...outcome, incomplete, lost: await this.#lost(words) }
  }

  #leaders(): Promise<ReadonlyArray<Node | undefined>> {
    return Promise.all(this.#deployment.groups.map((group) => leaderOf(group).catch(() => undefined)))
  }

  /** The output names a leader if one of its lines has the group and the node that leads it now. */
  async #displaced(before: ReadonlyArray<Node | undefined>, { said }: Ending): Promise<string | undefined> {
    const moved = (await this.#leaders()).flatMap((now, index) => {
      const was = before[index]
      const { name } = this.#deployment.groups[index] as Group
      if (was === undefined || now === undefined || now === was) return []
      // Coterie calls the only group of etcd and rqlite the cluster.
      const title =
        name === "default" ? "leads the cluster|leadership of the cluster|default" : name.replace(/.*\//, "")
      const isNamed = said
        .split("\n")
        .some((line) => new RegExp(title).test(line) && line.split(/[ ,]/).some((word) => now.isCalled(word)))
      return isNamed ? [] : [`${now.name} leads ${name} instead of ${was.name}`]
    })
    return moved.join("; ") || undefined
  }

  /** Agents would resume it in the next step. After SIGHUP, they keep its turn for 20 s. */
  async #forgetUnfinished({ code, command }: Ending): Promise<void> {
    if (code !== 0 && command.startsWith("restart") && this.#coterie.agent !== undefined)
      while ((await this.#coterie.run(["restart", "--cancel"])).code !== 0) await pause(5000)
  }

  #unserved(millis: number): Promise<string | undefined> {
    return failureOf(() => Promise.all(this.#writers.map((writers) => writers.served())), millis)
  }

  async #whole(): Promise<void> {
    await this.#deployment.whole()
    await Promise.all(this.#writers.map((writers) => writers.replicated()))
  }

  async #lost(words: ReadonlyArray<string>): Promise<string | undefined> {
    const losses: Array<string> = []
    for (const writers of this.#writers) {
      const { count, group } = writers
      const isAccepted = group.onlyCopy === "memory" && words.includes("--accept-loss")
      const unread = await failureOf(async () => {
        const lost = await writers.takeLost()
        if (lost > 0 && !isAccepted) losses.push(`${group.name} lost ${lost} of ${count} acknowledged writes`)
      }, recoveryMillis)
      if (unread !== undefined) losses.push(unread)
    }
    const other = await failureOf(
      async () => this.#deployment.keepsOtherData?.(words.includes("--accept-loss")),
      recoveryMillis
    )
    if (other !== undefined) losses.push(other)
    this.#timeline.note(losses.join("; ") || "no write is lost")
    return losses.length > 0 ? losses.join("; ") : undefined
  }

  async #state(): Promise<string> {
    const { listed, nodes } = this.#deployment
    const leaders = (await this.#leaders()).map((leader) => leader?.name ?? "none")
    const members = await listed().then((names) => names.toSorted().join(), String)
    return `processes ${nodes.map(({ pid }) => pid).join()}, leaders ${leaders.join()}, members ${members}`
  }

  async #changedSince(before: string): Promise<string | undefined> {
    const after = await this.#state()
    return after === before ? undefined : `before: ${before}; after: ${after}`
  }
}
