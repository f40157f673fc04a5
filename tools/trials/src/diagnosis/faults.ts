/** Faults and layouts that are alike for all engines. */
import { setTimeout as pause } from "node:timers/promises"

import { listens, pollUntil } from "@coterie/tools-engines"

import type { Harm } from "./core/History.ts"
import type { Engine, Fault } from "./Engine.ts"
import type { Server, Setup } from "./Server.ts"

type Role = "leader" | "follower"
type Signs = Omit<Harm, "members">

/** Three or five members of a Raft group. */
export const raftLayouts: Pick<Engine, "layouts" | "layoutsForTwo"> = {
  layouts: [
    { hosts: "123", zones: "abc" },
    { hosts: "123", zones: "aba" },
    { hosts: "121", zones: "aba" }
  ],
  layoutsForTwo: [
    { hosts: "12345", zones: "abcab" },
    { hosts: "12312", zones: "abcab" }
  ]
}

/** Kills the servers. */
export const killed = async (...servers: ReadonlyArray<Server>): ReturnType<Fault["inject"]> => {
  await Promise.all(servers.map((server) => server.kill()))
  return {
    members: servers.map(({ name }) => name),
    causes: ["refused"],
    repair: () => Promise.all(servers.map((server) => server.start()))
  }
}

const restart = async (server: Server, change: Partial<Setup>, signs: Signs): ReturnType<Fault["inject"]> => {
  await server.start(change)
  if (change.announcedHost !== undefined) server.aliases.push(`${change.announcedHost}:${server.port}`)
  await pollUntil(() => listens(change.port ?? server.port, server.host), { timeoutMillis: 60_000 })
  return { members: [server.name], ...signs, repair: () => server.start() }
}

/** A follower comes back from a restart with another setup. */
export const restarted = (name: string, change: Partial<Setup>, signs: Signs): Fault => ({
  name,
  pairs: "first",
  inject: ({ follower }) => restart(follower, change, signs)
})

const struck = (role: Role, what: string, signs: Signs, strike: (server: Server) => () => void): Fault => ({
  name: `${role} ${what}`,
  pairs: "first",
  inject: async ({ [role]: server }) => ({ members: [server.name], ...signs, repair: strike(server) })
})

const frozen = (role: Role) => struck(role, "frozen", { causes: ["timedOut"] }, (server) => server.freeze())

const cutOff = (role: Role) =>
  struck(
    role,
    "cut from its peers",
    { words: "cut ?off|not follow|not reach|no route|twoLeaders|cluster bus" },
    (server) => server.cutFromPeers()
  )

/** The faults of every engine. The first is that of the seed which CI runs. */
export const commonFaults: ReadonlyArray<Fault> = [
  { name: "follower killed", pairs: "any", inject: ({ follower }) => killed(follower) },
  { name: "leader killed", pairs: "first", inject: ({ leader }) => killed(leader) },
  { ...frozen("follower"), pairs: "any" },
  frozen("leader"),
  {
    name: "majority killed",
    inject: ({ servers }) => killed(servers[1], servers[2])
  },
  cutOff("follower"),
  cutOff("leader"),
  struck("follower", "behind a firewall", { causes: ["timedOut"] }, (server) => server.dropClients()),
  {
    name: "untrusted certificate",
    needsTls: true,
    inject: ({ follower, untrusted }) => restart(follower, { tls: untrusted }, { causes: ["certificate"] })
  },
  {
    name: "node of another cluster at its address",
    pairs: "first",
    inject: async ({ follower }) => {
      // The stranger must have formed its own cluster before it hears from this one.
      const join = follower.cutFromPeers()
      const harm = await restart(follower, { isStranger: true }, { causes: ["otherCluster", "staleAddress"] })
      await pause(2000).then(join)
      return harm
    }
  },
  {
    name: "moved, and announces its old address",
    pairs: "first",
    inject: ({ follower }) => restart(follower, { port: follower.port + 5 }, { causes: ["staleAddress", "refused"] })
  }
]

/** A member's configuration has another password for Coterie's user. */
export const wrongPassword: Fault = {
  ...restarted("another password on one member", { password: "rotated" }, { causes: ["login"] }),
  pairs: "any"
}

/** A member announces a host name that DNS does not have. */
export const unknownName = restarted(
  "announces an unknown name",
  { announcedHost: "gone.invalid" },
  {
    causes: ["nameNotFound"]
  }
)

/** The disks fill up, and then `write` sends more than they can take. The repair makes room and restarts the servers. */
export const diskFull = (
  whose: Role | "every member",
  write: (leader: Server) => Promise<unknown>,
  signs: Signs = {}
): Fault => ({
  name: `disk of ${whose} full`,
  inject: async (target) => {
    const full = whose === "every member" ? target.servers : [target[whose]]
    const undo = full.map((server) => server.fillDisk())
    for (let count = 0; count < 4; count++) await write(target.leader).catch(() => undefined)
    const all = full.map(({ name }) => name)
    return {
      members: full.length === 1 ? all : [],
      affected: all,
      ...signs,
      repair: () => {
        for (const makeRoom of undo) makeRoom()
        return Promise.all(full.map((server) => server.start()))
      }
    }
  }
})

/** A value of 256 KiB. */
export const largeValue = "x".repeat(262_144)
