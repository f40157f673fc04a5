/**
 * Processes that run shards, with or without standbys, and that call, read and subscribe to them. The trial's checker
 * judges them.
 */
import { shardOfKey } from "@coterie/rebalancer/-/src/shards/core/shardOfKey.ts"

import type * as Api from "../entries/shards.ts"
import { stalledChannel } from "../promises/shards/channelRules.ts"
import { checkHistory } from "../promises/shards/checkHistory.ts"
import type { HistoryEvent, ProcessReport } from "../promises/shards/History.ts"
import { missingService, recoveryMillis } from "../promises/shards/missingService.ts"
import type { Workload } from "../Workload.ts"
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"
import { untilSigterm } from "./misbehave.ts"
import { longLeaseFactor, Operations } from "./Operations.ts"
import { drawPlace, type loggerOf } from "./place.ts"
import { Client } from "./shards/Client.ts"
import { Ledger } from "./shards/Ledger.ts"
import type { Member, Shards } from "./shards/Member.ts"
import { runShard, stateOf } from "./shards/owner.ts"
import { strandHosts } from "./shards/strandHosts.ts"

const shardCount = 5

const keys = Array.from({ length: shardCount }, (_, shard) => {
  let number = 0
  while (shardOfKey(`key${number}`, shardCount) !== shard) number++
  return `key${number}`
})

const workload = (isOperated: boolean): Workload<typeof Api> => ({
  entry: new URL("../entries/shards.ts", import.meta.url),
  setUp: (world) => {
    const { hosts, leader, leaseName, optionsOf } = drawPlace(world, isOperated ? 0.5 : 0.25)
    const { options, ...settings } = drawSettings(world, leaseName !== undefined)
    const { handOverMillis, hasState, leaseMillis } = settings
    const target = { hosts, leaseMillis, hasStore: leaseName !== undefined, restoresLive: false }
    const operations = isOperated ? new Operations(world, target) : undefined
    if (world.seed % 3 === 1) void strandHosts(world, leader, leaseMillis)
    const shared = { ...settings, keys, ledger: new Ledger(world.addServer("database")), probes: new Map() }
    const events: Array<HistoryEvent> = []
    const trials = watchTrials()
    const clients = new Map<Process, Client>()
    world.log("run", JSON.stringify({ hosts: hosts.length, leaseName, ...options }))
    return {
      hosts,
      leader,
      leaseName,
      leaseMillis: isOperated ? 2 * leaseMillis : leaseMillis,
      stopMillis: 2 * handOverMillis,
      recoveryMillis: recoveryMillis + (isOperated ? 4 * longLeaseFactor * leaseMillis : 0),
      main: async (process, api) => {
        const member = { ...shared, process, record: recorder(process, events) }
        const place = leaseName === undefined ? {} : { host: process.host.address }
        const lease = operations?.leaseMillis ?? leaseMillis
        const own = optionsOf(process)
        const logger = trials.watch(process, own.logger)
        const joined = await join(member, api, { ...own, logger, ...options, ...place, lease })
        if (joined === undefined) return
        const client = new Client(member, joined.running)
        clients.set(process, client)
        await use(member, client, joined)
      },
      missing: (at) => {
        const calm = { _tag: "Calm", at, processes: world.alive.map(({ name }) => name) } as const
        if (world.alive.length < hosts.length) return "a process has not started"
        return missingService(events, calm, shardCount, trials.cannotPass) ?? stalledChannel(events, calm)
      },
      whenRecovered: () => {
        events.push({ _tag: "CalmBurst", prefix: "burst", at: world.timeline.now })
        return Promise.all([...clients].map(([process, client]) => burst(process, client)))
      },
      violations: () => checkHistory({ shards: shardCount, hasState, events, stored: shared.ledger.stored })
    }
  }
})

/** The workload. */
export const shards = workload(false)

/** The same among `Operations`. */
export const operatedShards = workload(true)

/** A process on probation gets only the shard that failed there. If its earlier work never ends, it runs none. */
const watchTrials = () => {
  const onProbation = new Set<unknown>()
  const stuck = new Map<string, Process>()
  return {
    watch: (process: Process, logger: ReturnType<typeof loggerOf>) => ({
      ...logger,
      warn: (fields: Record<string, unknown>, message: string) => {
        if (message.includes("only on trial")) onProbation.add(fields["node"])
        if (message.startsWith("work goes on long after")) stuck.set(process.name, process)
        logger.warn(fields, message)
      }
    }),
    cannotPass: (name: string) =>
      stuck.has(name) && (onProbation.has(name) || onProbation.has(stuck.get(name)?.host.name))
  }
}

/** Calls every shard once, in a turn of the process. */
const burst = (process: Process, client: Client): Promise<unknown> => {
  const callAll = () => Promise.all(keys.map((_, shard) => client.call("burst", shard, "read", 5000)))
  return Promise.race([process.ended, process.sleep(0).then(callAll)])
}

const drawSettings = ({ random }: World, hasStore: boolean) => {
  const leaseMillis = random.pick([1000, 2000])
  const handOverMillis = random.pick([500, 1000, 4000])
  const standbys = random.pick([undefined, undefined, 0, 1, 2])
  const atStore = {
    port: random.pick([undefined, 7946]),
    storeOutage: random.pick([undefined, undefined, 5 * leaseMillis])
  }
  return {
    leaseMillis,
    handOverMillis,
    hasState: standbys !== undefined,
    badShare: random.pick([0, 0, 0.1, 0.3]),
    options: {
      shards: shardCount,
      lease: leaseMillis,
      handOver: handOverMillis,
      standbys,
      ...(hasStore ? atStore : random.pick([{ plaintext: true }, { secret: "a secret of the simulator" }]))
    }
  }
}

const traced = new Set(["Started", "Ended", "Threw", "Invoked", "Settled"])

const recorder = (process: Process, events: Array<HistoryEvent>): Member["record"] => {
  const { name, world } = process
  const add = (report: ProcessReport): void => {
    events.push({ ...report, process: name, at: world.timeline.now, awakeMillis: process.awakeMillis })
    const { _tag, ...fields } = report
    world.log(name, `${traced.has(_tag) ? "" : "  "}${_tag} ${JSON.stringify(fields)}`)
  }
  void process.ended.then((ending) => ending === "idle" && add({ _tag: "Exiting" }))
  return (report) => void (process.isAlive && add(report))
}

/** Undefined if the process is told to stop before it has joined. */
const join = async (member: Member, api: typeof Api, options: Parameters<typeof Api.runShards>[0]) => {
  const { process } = member
  const stopsBy = process.random.pick(["signal", "method", "default"])
  const stopped = stopsBy === "default" ? undefined : untilSigterm(process)
  const all = {
    ...options,
    signal: stopsBy === "signal" ? stopped : undefined,
    state: member.hasState ? stateOf(member) : undefined,
    run: runShard.bind(undefined, member)
  }
  try {
    const running = (await api.runShards(all as typeof options)) as unknown as Shards
    return { running, stopped: stopsBy === "method" ? stopped : undefined }
  } catch (error) {
    if (process.terminated === undefined) throw error
    return undefined
  }
}

const use = async (
  { leaseMillis, process }: Member,
  client: Client,
  { running, stopped }: { readonly running: Shards; readonly stopped: AbortSignal | undefined }
): Promise<void> => {
  const { random, world } = process
  void Promise.all([
    client.invoke("ready"),
    client.keepAsking(),
    random.chance(0.6) ? client.keepSubscribing(random.pick(["resuming", "plain"])) : undefined
  ])
  if (stopped !== undefined) void process.sleep(Infinity, stopped).then(() => client.invoke("stop"))
  if (random.chance(0.15))
    process.after(random.between(0, 10 * leaseMillis), () => {
      if (world.isStormy) void client.invoke("drain").then(() => process.terminate())
    })
  await running.ended
}
