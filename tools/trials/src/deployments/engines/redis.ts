/** What Valkey and Redis have in common under Sentinel and in a Cluster. */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { redisThrough } from "@coterie/tools-engines"

import { demand, retry } from "../../harness/waiting.ts"
import type { Setting } from "../core/settings.ts"
import { type Login, requestMillis } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import { password, type Site } from "../Site.ts"
import { addOtherData, type Send, type Shard } from "./redisData.ts"

/** The lines that a setting adds to each server's file. */
const linesOf: Partial<Record<Setting, ReadonlyArray<string>>> = {
  "no-persistence": ['save ""'],
  aof: ["appendonly yes"],
  "aof-only-in-file": ["appendonly yes"],
  "config-renamed": ["rename-command CONFIG HIDDEN"],
  "config-renamed-in-sentinels": ["rename-command CONFIG HIDDEN"],
  "replicaof-renamed": ['rename-command REPLICAOF ""'],
  "writable-replicas": ["replica-read-only no"],
  "min-replicas": ["min-replicas-to-write 1"],
  // The writers' set is the most frequently used key, so it is never evicted.
  "full-cache": ["maxmemory 10mb", "maxmemory-policy allkeys-lfu", "repl-backlog-size 1mb"],
  "partial-coverage": ["cluster-require-full-coverage no"]
}

const filler = "x".repeat(10_000)

/** Whether Coterie has a user of its own. */
export const isRestricted = (site: Site): boolean => site.has("manual-permissions", "permission-withheld")

/** Whether the servers' default user has a password. */
export const hasPassword = (site: Site): boolean => isRestricted(site) || site.has("administrator")

/** Coterie's credentials for the servers. */
export const loginAt = (site: Site): Login => ({
  ...(isRestricted(site) && { username: "coterie" }),
  ...(hasPassword(site) && { password_file: site.write("password", password) })
})

/** The permissions of each `user coterie` on a page of the manual. */
export const manualPermissions = (site: Site, page: string): ReadonlyArray<ReadonlyArray<string>> =>
  Array.from(
    readFileSync(join(site.job.docs, page), "utf8").matchAll(/^user coterie on >PASSWORD -@all (.*(?:\n +\S.*)*)/gm),
    ([, list = ""]) => list.split(/\s+/)
  )

/** The line that defines Coterie's user, if it has one. */
export const userLines = (site: Site, permissions: ReadonlyArray<string>): ReadonlyArray<string> =>
  isRestricted(site) ? [`user coterie on >${password} -@all ${permissions.join(" ")}`] : []

/** The judge's client. */
export const clientAt = (site: Site, passwordOf: (node: Node) => string | undefined): Send => {
  const files = site.tls?.judge
  const tls = files && {
    ca: readFileSync(files.authority),
    cert: readFileSync(files.certificate),
    key: readFileSync(files.key)
  }
  return redisThrough(
    (node: Node) => ({ host: node.host.ip, port: node.port, password: passwordOf(node), tls }),
    requestMillis
  )
}

/** The lines that servers and Sentinels share. With `announce-ip`, connections come from another address, as behind NAT. */
export const networkLines = (site: Site, { data, host, port }: Node): ReadonlyArray<string> => [
  `bind ${host.ip}`,
  `dir ${data}`,
  "protected-mode no",
  ...(site.has("announce-ip") ? [] : [`bind-source-addr ${host.ip}`]),
  ...(site.has("by-zone", "acting-agents") ? [`availability-zone ${host.zone}`] : []),
  ...(site.tls === undefined
    ? [`port ${port}`]
    : [
        "port 0",
        `tls-port ${port}`,
        `tls-cert-file ${site.tls.server.certificate}`,
        `tls-key-file ${site.tls.server.key}`,
        `tls-ca-cert-file ${site.tls.server.authority}`,
        `tls-auth-clients ${site.isMutual ? "yes" : "no"}`,
        "tls-replication yes"
      ])
]

/** Writes a server's file with these further lines, and starts the server. */
export const startServer = (
  site: Site,
  node: Node,
  more: ReadonlyArray<string>,
  flags: ReadonlyArray<string> = []
): void => {
  const lines = [
    ...networkLines(site, node),
    "repl-diskless-sync-delay 0",
    ...(site.has("announce-ip") || node.advertised !== node.host.ip ? [`replica-announce-ip ${node.advertised}`] : []),
    ...(hasPassword(site) ? [`requirepass ${password}`, `masterauth ${password}`] : []),
    ...more,
    ...site.job.plan.settings.flatMap((setting) => linesOf[setting] ?? [])
  ]
  const file = site.write(`${node.name}.conf`, `${lines.join("\n")}\n`)
  // As a ConfigMap is mounted. Permissions would not stop root.
  if (site.has("read-only-file")) execFileSync("mount", ["--bind", "-o", "ro", file, file])
  node.command = [site.server, file, ...flags]
  node.start()
}

/** The server's command with a memory limit below its data, so that it would refuse writes as a primary. */
export const withTinyMemory = ({ command }: Node): Node["command"] => [
  ...command,
  ..."--maxmemory 500kb --maxmemory-policy noeviction".split(" ")
]

/** The lines in which a shard's first replica differs from the other servers. */
export const unequalLines = (site: Site, isFirstReplica: boolean): ReadonlyArray<string> => [
  ...(site.has("small-replica")
    ? [`maxmemory ${isFirstReplica ? 6 : 100}mb`, "maxmemory-policy allkeys-lru", "repl-backlog-size 1mb"]
    : []),
  ...(site.has("missing-user") && !isFirstReplica ? [`user app on >${password} ~* +@all`] : [])
]

/** Writes and reads the set through `send`. */
export const groupOf = (site: Site, send: Send, { key, ...group }: Pick<Shard, "key" | "members" | "name">): Shard => ({
  ...group,
  key,
  onlyCopy: group.members.length > 1 ? undefined : site.has("no-persistence") ? "memory" : "disk",
  leads: async (node) => (await send(node, "ROLE")).startsWith("master"),
  write: async (via, value) => {
    if (site.has("missing-user"))
      demand((await send(via, `ACL DRYRUN app SADD ${key} x`)) === "OK", `${via.name} refuses the application`)
    if (site.has("full-cache")) await send(via, `SET {${key}}${value} ${filler}`)
    await send(via, `SADD ${key} ${value}`)
  },
  read: async (via) => {
    if (site.job.plan.engine === "cluster") await send(via, "READONLY")
    return (await send(via, `SMEMBERS ${key}`)).split(",")
  }
})

/** Applies the settings that no file holds. The first member must be the primary. */
export const arrange = async (site: Site, send: Send, shard: Shard): Promise<void> => {
  const { members, write } = shard
  const config = site.has("config-renamed", "config-renamed-in-sentinels") ? "HIDDEN" : "CONFIG"
  if (site.has("aof-only-in-file"))
    for (const node of members) await retry(() => send(node, `${config} SET appendonly no`))
  await addOtherData(site, send, shard)
  if (site.has("full-cache"))
    for (let count = 0; count < 1000; count++) await retry(() => write(members[0] as Node, `old-${count}`))
}

/** Agents that act return each primary to the first member. A step must not begin in the middle of that. */
export const awaitPlacement = async (site: Site, shards: ReadonlyArray<Shard>): Promise<void> => {
  for (const { leads, members, name } of site.has("acting-agents") ? shards : [])
    demand(await leads(members[0] as Node), `the agents have not moved ${name} back`)
}
