/**
 * Members of `joinCluster` under rolling deploys, with seeds that are healthy, stopping, unreachable, or of another
 * cluster.
 */
import type { Cluster, JoinClusterOptions } from "@coterie/membership/joinCluster"

import type * as Api from "../entries/members.ts"
import type { Workload } from "../Workload.ts"
import type { Host } from "../world/Host.ts"
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"
import { untilSigterm } from "./misbehave.ts"
import { loggerOf } from "./place.ts"

/** What is known of one process. Times are true times. */
interface Member {
  readonly process: Process
  readonly options: JoinClusterOptions
  cluster?: Cluster
  /** When it called `stop()`, was refused or ended. From then on, its id is free. */
  goneAtMillis?: number
}

/** What the processes of a run share. */
interface Run {
  /** The machines of the cluster. */
  readonly own: ReadonlyArray<Host>
  /** Runs a member of another cluster, whose options differ by `difference`. */
  readonly foreign: Host
  readonly difference: Partial<JoinClusterOptions>
  /** Never responds. */
  readonly off: Host
  readonly profile: keyof typeof joinMillisMax
  readonly all: Array<Member>
}

/** By profile: the stream timeout, the second that the protocol adds to it, and the check that the id is free. */
const joinMillisMax = { local: 3000, lan: 13_000 }

const keyOf = (byte: number) => Buffer.from(Array.from({ length: 32 }, (_, index) => byte + index)).toString("base64")

const addressOf = ({ address }: Host): string => `${address}:7946`

/** The workload. */
export const members: Workload<typeof Api> = {
  entry: new URL("../entries/members.ts", import.meta.url),
  setUp: (world) => {
    const { random, timeline } = world
    const own = ["a", "b", "c", "d"].slice(0, random.pick([2, 3, 4])).map((name) => world.addHost(name))
    const foreign = world.addHost("foreign")
    const off = world.addHost("off")
    off.isOn = false
    const profile = random.pick(["local", "lan"] as const)
    const difference = random.pick([{ keys: [keyOf(2)] }, { cluster: "other" }, { keys: undefined, plaintext: true }])
    const run: Run = { own, foreign, off, profile, difference, all: [] }
    void deploy(world, own)
    return {
      hosts: [...own, foreign],
      leaseName: undefined,
      leaseMillis: 2000,
      // A program can call `stop()` only once `joinCluster` has resolved.
      stopMillis: joinMillisMax[profile] + 8000,
      recoveryMillis: 120_000,
      main: async (process, api) => {
        const member: Member = { process, options: optionsOf(run, process) }
        const { self, seeds } = member.options
        world.log(process.name, `joins as ${self} through ${seeds?.join(" ")}`)
        run.all.push(member)
        const close = (): void => {
          member.goneAtMillis ??= timeline.now
        }
        void process.ended.then(close)
        void demandSettling(member, joinMillisMax[profile])
        try {
          await takePart(member, api)
        } catch (error) {
          if (!(error instanceof api.MemberRefused)) throw error
          judgeRefusal(run, member, error)
        }
        close()
      },
      leader: () => undefined,
      missing: () => (currentOf(run).length < own.length ? "a machine has no member" : findLoner(currentOf(run))),
      violations: () => []
    }
  }
}

/** The members of the cluster that have not begun to stop. */
const currentOf = ({ all, foreign }: Run): ReadonlyArray<Member> =>
  all.filter(({ goneAtMillis, process }) => process.host !== foreign && goneAtMillis === undefined)

const optionsOf = (run: Run, process: Process): JoinClusterOptions => {
  const { difference, foreign, off, own, profile } = run
  const { host, random } = process
  // The first machine and each other one list each other, and the first lists no foreign seed. So the cluster can always form.
  const [needed, others] = host === own[0] ? [own, [off]] : [own.slice(0, 1), [...own.slice(1), off, foreign]]
  const seeds = [...needed, ...others.filter(() => random.chance(0.5))].map(addressOf)
  // A new process often takes the id of one that is still stopping on another machine.
  const free = ["w", "x", "y", "z"].filter((id) => !currentOf(run).some(({ options }) => options.self === id))
  const common = {
    cluster: "app",
    keys: [keyOf(1)],
    host: host.address,
    profile,
    logger: loggerOf(process)
  }
  if (host === foreign) return { ...common, ...difference, self: process.name, seeds: random.pick([[], [], seeds]) }
  return { ...common, self: random.pick([process.name, ...free]), seeds }
}

/** Each member of the cluster lists a machine of the cluster, so a retry can always let it in. */
const judgeRefusal = ({ foreign }: Run, { process }: Member, { message }: Error): void => {
  process.world.log(process.name, message)
  if (process.host !== foreign) process.world.violate("wrongRefusal", `${process.name} got: ${message}`)
}

/** Joins, and stays until SIGTERM. Rejects if the member is refused, at the start or later. */
const takePart = async (member: Member, api: typeof Api): Promise<void> => {
  const { options, process } = member
  const { timeline } = process.world
  const stopping = untilSigterm(process)
  const cluster = (member.cluster = await api.joinCluster(options))
  const changes = (async () => {
    for await (const {
      kind,
      member: { id }
    } of cluster.changes())
      process.world.log(process.name, `sees: ${id} ${kind}`)
  })()
  await Promise.race([changes, process.sleep(Infinity, stopping)])
  member.goneAtMillis = timeline.now
  await cluster.stop()
  await changes
}

const demandSettling = async (member: Member, limitMillis: number): Promise<void> => {
  const { process } = member
  const dueMillis = process.awakeMillis + limitMillis
  while (member.cluster === undefined && member.goneAtMillis === undefined) {
    if (process.awakeMillis > dueMillis)
      return process.world.violate("openPromise", `joinCluster has not settled in ${process.name}`)
    await process.world.timeline.sleep(250)
  }
}

/** Restarts one machine after the other. The next often stops just as the last one's new process starts. */
const deploy = async (world: World, hosts: ReadonlyArray<Host>): Promise<void> => {
  const { random, timeline } = world
  for (let turn = 0; ; turn++) {
    await timeline.sleep(random.between(0, random.pick([1500, 5000])))
    if (!world.isStormy) return
    world.alive.find(({ host }) => host === hosts[turn % hosts.length])?.terminate()
  }
}

/**
 * A member that is alone tries all its seeds at least every 65 s. Larger parts find each other only by chance, so no
 * limit holds for them.
 */
const findLoner = (current: ReadonlyArray<Member>): string | undefined => {
  const loner = current.find(
    ({ cluster }) => (cluster?.members() ?? []).filter(({ state }) => state === "alive").length < 2
  )
  return loner && `${loner.process.name} sees no other member`
}
