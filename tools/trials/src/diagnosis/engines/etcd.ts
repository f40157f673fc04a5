/** etcd, beside `etcdctl endpoint health`, `endpoint status` and `alarm list`. */
import { linesOf, runCommand } from "../../harness/runCommand.ts"
import { demand, retry } from "../../harness/waiting.ts"
import type { Engine, Fault } from "../Engine.ts"
import { commonFaults, diskFull, largeValue, raftLayouts, unknownName } from "../faults.ts"
import type { Server } from "../Server.ts"
import { askServer, schemeOf, urlOf } from "./askServer.ts"
import { call, peerUrl, put, statusOf } from "./etcdCalls.ts"
import { etcdScenes } from "./etcdScenes.ts"

const disarm = async (via: Server) => {
  const { alarms = [] } = await call<{ alarms?: ReadonlyArray<object> }>(via, "maintenance/alarm")
  for (const alarm of alarms) await call(via, "maintenance/alarm", { ...alarm, action: "DEACTIVATE" })
}

const ownFaults: ReadonlyArray<Fault> = [
  {
    name: "quota used up by old revisions",
    pairs: "first",
    inject: async ({ leader, servers }) => {
      await retry(async () => {
        for (;;) {
          const refusal = await put(leader, "large", largeValue).then(() => "", String)
          if (refusal.includes("space exceeded")) return
          demand(refusal === "", refusal)
        }
      })
      const repair = async () => {
        const { revision } = (await call<{ header: { revision: string } }>(leader, "maintenance/status")).header
        // It fails if a remedy has compacted up to this revision.
        await call(leader, "kv/compaction", { revision, physical: true }).catch(() => undefined)
        for (const server of servers) await call(server, "maintenance/defragment")
        await disarm(leader)
      }
      return { members: [], words: "no ?space|quota", repair: () => retry(repair) }
    }
  },
  {
    name: "corruption alarm",
    inject: async ({ follower, leader }) => {
      // The leader's periodic comparison of hashes sends the same request.
      const memberID = (await statusOf(follower)).id
      await call(leader, "maintenance/alarm", { action: "ACTIVATE", alarm: "CORRUPT", memberID })
      return { members: [follower.name], words: "corrupt", repair: () => retry(() => disarm(leader)) }
    }
  },
  {
    name: "member added and never started",
    inject: async ({ leader }) => {
      let ID = ""
      // etcd refuses until its members have been connected for 5 s.
      await retry(async () => {
        const peerURLs = ["http://127.0.1.9:7091"]
        ID = (await call<{ member: { ID: string } }>(leader, "cluster/member/add", { peerURLs })).member.ID
      })
      const remove = async () => {
        if (JSON.stringify(await call(leader, "cluster/member/list")).includes(ID))
          await call(leader, "cluster/member/remove", { ID })
      }
      const id = BigInt(ID).toString(16)
      return {
        members: [],
        affected: [id],
        words: `${id}|127.0.1.9|not started|never started`,
        repair: () => retry(remove)
      }
    }
  }
]

/** etcd with a quota of 8 MiB. */
export const etcd: Engine = {
  kind: "etcd",
  schemes: ["http", "https"],
  login: "none",
  hasZones: false,
  ...raftLayouts,
  faults: [...commonFaults, unknownName, diskFull("follower", (via) => put(via, "large", largeValue)), ...ownFaults],
  scenes: etcdScenes,
  serverArguments: (server, { announcedHost, data, flags = [], isStranger, name, port, tls }, all) => [
    `--name=${name}`,
    `--data-dir=${data}`,
    `--listen-client-urls=${schemeOf(server)}://${server.host}:${port}`,
    `--advertise-client-urls=${schemeOf(server)}://${announcedHost}:${server.port}`,
    `--listen-peer-urls=${peerUrl(server)}`,
    `--initial-advertise-peer-urls=${peerUrl(server)}`,
    `--initial-cluster=${isStranger ? `${name}=${peerUrl(server)}` : all.map((peer) => `${peer.name}=${peerUrl(peer)}`).join()}`,
    `--initial-cluster-token=${isStranger ? "other" : "trial"}`,
    "--quota-backend-bytes=8388608",
    ...(tls === undefined ? [] : [`--cert-file=${tls.certificate}`, `--key-file=${tls.key}`]),
    ...flags
  ],
  prepare: async (servers) => {
    for (const server of servers) {
      const id = (await statusOf(server)).id
      server.aliases.push(id, BigInt(id).toString(16))
    }
    await put(servers[0], "data/first", "kept")
  },
  settle: (servers) => Promise.all(servers.map((server) => askServer(server, "/health"))),
  roles: async (servers) => {
    const { leader: id = "" } = await statusOf(servers[0])
    const leader = servers.find(({ aliases }) => aliases.includes(id)) ?? servers[0]
    return { leader, followers: servers.filter((server) => server !== leader).toReversed() }
  },
  data: [
    async (via, value) => {
      await put(via, "data/last", value)
      const all = JSON.stringify(await call(via, "kv/range", { key: btoa("data/"), range_end: btoa("data0") }))
      demand(all.includes(btoa("kept")) && all.includes(btoa(value)), "a key is missing")
    }
  ],
  complaints: async (servers, entry) => {
    const tls = entry.tls === undefined ? [] : [`--cacert=${entry.tls.certificate}`]
    const etcdctl = async (to: ReadonlyArray<Server>, ...words: ReadonlyArray<string>) => {
      const endpoints = to.map(urlOf).join()
      return linesOf(
        await runCommand(["etcdctl", `--endpoints=${endpoints}`, "--command-timeout=3s", ...tls, ...words])
      )
    }
    const lines = await Promise.all([
      etcdctl(servers, "endpoint", "health"),
      etcdctl([entry], "endpoint", "health", "--cluster"),
      etcdctl(servers, "endpoint", "status"),
      etcdctl([entry], "alarm", "list")
    ])
    return lines.flat().filter((line) => /unhealthy|failed|error|alarm|no leader/i.test(line) && !line.startsWith("{"))
  }
}
