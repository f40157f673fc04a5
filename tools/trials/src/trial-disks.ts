/**
 * `npm run trial:disks`, as root: a node with a small disk joins three that run five etcd groups. By count it would
 * take three replicas, but only two small ones fit. Then another file fills the disk: at 93 % nothing may move, and at
 * 97 % one replica must leave, and stay away.
 */
import { appendFileSync, readdirSync, readFileSync, statfsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { pollUntil } from "@coterie/tools-engines"

import { firstNodes, idOf, type Platform, runTrial } from "./joins/Platform.ts"

const small = 3
const id = idOf(small)
const groups = ["large", "t1", "t2", "t3", "t4"]
/** An empty etcd takes 122 MiB for its log. */
const diskMebibytes = 320
/** The log and the database each keep a copy. */
const largeMebibytes = 120
/** Ten rounds of the planner. */
const watchMillis = 20_000

/**
 * Moves the node's directory to a disk of this size. The mount is private to the agent and its replicas, and ends with
 * them.
 */
const onDisk = (mebibytes: number): ReadonlyArray<string> => [
  "unshare",
  "--mount",
  "sh",
  "-c",
  `mv $0 $0.first && mkdir $0 && mount -t tmpfs -o size=${mebibytes}m tmpfs $0 && cp -a $0.first/. $0 && exec "$@"`
]

const grow = async (platform: Platform, url: string): Promise<void> => {
  const file = join(platform.directory, "put.json")
  writeFileSync(file, JSON.stringify({ key: btoa("k"), value: Buffer.alloc(2 ** 20).toString("base64") }))
  // etcd keeps every revision of the key.
  for (let count = 0; count < largeMebibytes; count++) await platform.curl("-d", `@${file}`, `${url}/v3/kv/put`)
}

const shareUsed = (disk: string): number => {
  const { bavail, blocks } = statfsSync(disk)
  return 1 - bavail / blocks
}

const fillUpTo = (disk: string, share: number): void =>
  appendFileSync(join(disk, "other"), Buffer.alloc(Math.round((share - shareUsed(disk)) * diskMebibytes * 2 ** 20)))

const groupsOn = (disk: string): ReadonlyArray<string> =>
  readdirSync(disk).flatMap((name) => (name.endsWith(".replica") ? name.replace(/@.*/, "") : []))

/** The host adds a line to `ports` for each replica that it prepares. */
const countPrepared = (homes: ReadonlyArray<string>): number =>
  homes.flatMap((home) => readFileSync(join(home, "ports"), "utf8").trim().split("\n")).length

const nodes = [...firstNodes, small]

await runTrial(
  nodes.map(() => nodes.map(() => 1)),
  async (platform) => {
    const large = (await platform.bootstrap(groups, onDisk(4096))).groups.find(({ group }) => group === "large")
    await grow(platform, large?.replicas[0]?.url ?? "")
    platform.start(small, onDisk(diskMebibytes))
    const disk = platform.homeOf(small)
    const homes = nodes.map((node) => platform.homeOf(node))

    /** Returns the broken demands. `moves` counts all since the join. */
    const expect = async (when: string, replicas: number, moves: number): Promise<ReadonlyArray<string>> => {
      const has = () => (groupsOn(disk).length === replicas ? undefined : `${id} has ${groupsOn(disk).join()}`)
      await pollUntil(has, { timeoutMillis: 120_000 })
      await platform.restWith(nodes.length)
      await pause(watchMillis)
      const held = groupsOn(disk)
      const made = countPrepared(homes) - groups.length * firstNodes.length
      console.log(
        `${when}: ${id} has ${held.join(" and ")}, and is ${Math.round(100 * shareUsed(disk))} % full; ${made} moves in all`
      )
      return [
        ...(held.length === replicas && !held.includes("large") ? [] : [`${when}, ${id} has ${held.join()}`]),
        ...(made === moves ? [] : [`${when}, there were ${made} moves instead of ${moves}`])
      ]
    }

    const joined = await expect("after the join", 2, 2)
    const why = await platform.ask("why", "replicas", "large")
    console.log(why.trim())
    fillUpTo(disk, 0.93)
    const tight = await expect("filled to 93 %", 2, 2)
    fillUpTo(disk, 0.97)
    const full = await expect("filled to 97 %", 1, 3)
    const isExplained = why.includes(`${id} is passed over: the replica needs`)
    return [...joined, ...(isExplained ? [] : ["why replicas does not name the disk"]), ...tight, ...full]
  }
)
