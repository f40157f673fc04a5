/**
 * Valkey and Redis under Sentinel. n1 is the primary, n2 and n3 are its replicas, and n4 to n6 are Sentinels. n7 to n9
 * may serve a second name.
 */
import { demand, retry } from "../../harness/waiting.ts"
import { type Deployment, type Group, leaderOf } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import { password, type Site } from "../Site.ts"
import {
  arrange,
  awaitPlacement,
  clientAt,
  groupOf,
  hasPassword,
  isRestricted,
  loginAt,
  manualPermissions,
  networkLines,
  startServer,
  unequalLines,
  userLines,
  withTinyMemory
} from "./redis.ts"
import { keepsLastingKeys, type Send, type Shard } from "./redisData.ts"

const sentinelPassword = "sentinel-password"
const priorities = [10, 100, 0]

/** `down-after-milliseconds` and `failover-timeout`. The stock ones are those of Redis's tutorial. */
const timeoutsAt = (site: Site): readonly [number, number] =>
  site.has("short-timeouts") ? [1000, 5000] : site.has("default-timeouts") ? [30_000, 180_000] : [5000, 60_000]

const passwordOfSentinels = (site: Site): string | undefined => {
  if (site.has("sentinel-password", "sentinel-password-withheld")) return sentinelPassword
  return isRestricted(site) ? password : undefined
}

const startServers = (site: Site, { members }: Group, permissions: ReadonlyArray<string>): void => {
  for (const [index, node] of members.entries()) {
    const source = index === 0 ? undefined : members[site.has("chained-replica") ? index - 1 : 0]
    const replicaof = source === undefined ? [] : [`replicaof ${source.advertised} ${source.port}`]
    const lines = [
      ...userLines(site, permissions),
      ...unequalLines(site, index === 1),
      ...(site.has("priorities", "acting-agents") ? [`replica-priority ${priorities[index]}`] : [])
    ]
    if (site.has("replicaof-as-argument"))
      startServer(
        site,
        node,
        lines,
        replicaof.flatMap((line) => `--${line}`.split(" "))
      )
    else startServer(site, node, [...lines, ...replicaof])
  }
}

const startSentinel = (
  site: Site,
  node: Node,
  groups: ReadonlyArray<Group>,
  permissions: ReadonlyArray<string>
): void => {
  const [downAfter, failoverTimeout] = timeoutsAt(site)
  const own = passwordOfSentinels(site)
  const lines = [
    ...networkLines(site, node),
    ...userLines(site, permissions),
    ...(own === undefined ? [] : [`requirepass ${own}`]),
    ...(site.has("names", "one-name", "resolve-hostnames-only") ? ["sentinel resolve-hostnames yes"] : []),
    ...(site.has("names", "one-name", "announce-hostnames-only") ? ["sentinel announce-hostnames yes"] : []),
    ...(site.has("names", "announce-ip") ? [`sentinel announce-ip ${node.advertised}`] : []),
    ...groups.flatMap(({ members: [primary], name }) => [
      `sentinel monitor ${name} ${primary?.advertised} ${primary?.port} 2`,
      `sentinel down-after-milliseconds ${name} ${downAfter}`,
      `sentinel failover-timeout ${name} ${failoverTimeout}`,
      ...(hasPassword(site) ? [`sentinel auth-pass ${name} ${password}`] : []),
      ...(site.has("config-renamed-in-sentinels") ? [`sentinel rename-command ${name} CONFIG HIDDEN`] : [])
    ])
  ]
  node.command = [site.server, site.write(`${node.name}.conf`, `${lines.join("\n")}\n`), "--sentinel"]
  node.start()
}

const primaryBy = async (send: Send, sentinel: Node, { members, name }: Group): Promise<Node> => {
  const address = (await send(sentinel, `SENTINEL GET-MASTER-ADDR-BY-NAME ${name}`)).replace(",", ":")
  const primary = members.find((node) => node.isCalled(address))
  if (primary === undefined) throw new Error(`${sentinel.name} names the unknown primary ${address}`)
  return primary
}

/** Resolves if the Sentinel names the primary, and sees its direct replicas and the other Sentinels in good order. */
const agrees = async (send: Send, sentinel: Node, group: Group): Promise<void> => {
  const primary = await leaderOf(group)
  demand((await primaryBy(send, sentinel, group)) === primary, `${sentinel.name} does not name ${primary.name}`)
  const lists = ["MASTER", "REPLICAS", "SENTINELS"].map((list) => send(sentinel, `SENTINEL ${list} ${group.name}`))
  const seen = (await Promise.all(lists)).join()
  const trouble = /s_down|disconnected|in_progress|link-status,err|num-other-sentinels,[01]/.exec(seen)
  demand(trouble === null, `${sentinel.name} reports ${trouble?.[0]} for ${group.name}`)
  for (const [, port] of (await send(primary, "INFO replication")).matchAll(/,port=(\d+)/g))
    demand(seen.includes(`,port,${port},`), `${sentinel.name} does not know the replica at port ${port}`)
}

/** Starts the servers, and the Sentinels once the replicas follow. */
export const sentinel = async (site: Site): Promise<Deployment> => {
  const servers = site.addNodes("123")
  const sentinels = site.addNodes("456")
  const others = site.has("two-primaries") ? site.addNodes("897") : []
  const send = clientAt(site, (node) => {
    if (sentinels.includes(node)) return passwordOfSentinels(site)
    return hasPassword(site) ? password : undefined
  })
  const watched = (name: string, members: ReadonlyArray<Node>): Shard => {
    const group = groupOf(site, send, { name, members, key: "writes" })
    return { ...group, discover: () => Promise.any(sentinels.map((one) => primaryBy(send, one, group))) }
  }
  const groups = [watched("main", servers), ...(others.length > 0 ? [watched("other", others)] : [])] as const

  const [atServers = [], atSentinels = []] = manualPermissions(site, "operators/sentinel.md")
  const granted = site.granted([...atServers, ...atSentinels.map((one) => `sentinel ${one}`)])
  for (const group of groups)
    startServers(
      site,
      group,
      atServers.filter((one) => granted.includes(one))
    )
  for (const replica of groups.flatMap(({ members }) => members.slice(1)))
    await retry(async () =>
      demand((await send(replica, "ROLE")).includes(",connected,"), `${replica.name} has no primary`)
    )
  for (const group of groups) await arrange(site, send, group)
  for (const node of sentinels)
    startSentinel(
      site,
      node,
      groups,
      atSentinels.filter((one) => granted.includes(`sentinel ${one}`))
    )

  return {
    kind: "sentinel",
    scheme: site.tls === undefined ? "redis" : "rediss",
    login: loginAt(site),
    systemLogin: site.has("sentinel-password")
      ? { username: "default", password_file: site.write("sentinel-password", sentinelPassword) }
      : undefined,
    nodes: [...servers, ...sentinels, ...others],
    entries: (site.has("sentinel-password-withheld") ? servers : sentinels).slice(0, 1),
    withAgent: site.hasAgents ? servers.slice(0, 1) : [],
    groups,
    nameOf: (node) => (site.has("resolve-hostnames-only") ? node.listener() : node.address()),
    harmful: (node) => (node.command.includes("--sentinel") ? undefined : withTinyMemory(node)),
    failoverMillis: timeoutsAt(site)[0] + 20_000,
    whole: () => Promise.all(sentinels.flatMap((one) => groups.map((group) => agrees(send, one, group)))),
    listed: () => Promise.resolve([]),
    restore: () => awaitPlacement(site, groups),
    keepsOtherData: keepsLastingKeys(site, send, groups)
  }
}
