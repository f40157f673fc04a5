/** Setups of etcd that are only recorded. */
import { writeFileSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { demand, retry } from "../../harness/waiting.ts"
import type { Scene, Servers, Target } from "../Engine.ts"
import { largeValue } from "../faults.ts"
import { password, type Server } from "../Server.ts"
import { askServer } from "./askServer.ts"
import { call, peerUrl, put, statusOf } from "./etcdCalls.ts"
import { issuePeerCertificates, startAnew, threeHosts } from "./raftScenes.ts"

const allWrite = (servers: ReadonlyArray<Server>) =>
  retry(() => Promise.all(servers.map((server) => put(server, "k", "v"))))

const makeLearner = async ({ follower, leader }: Target, folder: string) => {
  const ID = (await statusOf(follower)).id
  await retry(() => call(leader, "cluster/member/remove", { ID }))
  await retry(() => call(leader, "cluster/member/add", { peerURLs: [peerUrl(follower)], isLearner: true }))
  await follower.start({ data: join(folder, "learner"), flags: ["--initial-cluster-state=existing"] })
  await retry(() => statusOf(follower))
}

/** A backup that nobody reads holds the defragmentation up, as a large database would. */
const defragment = async (servers: Servers, server: Server) => {
  for (const one of servers) {
    await one.start({ flags: ["--quota-backend-bytes=1000000000"] })
    await allWrite([one])
  }
  for (let count = 0; count < 160; count++) await retry(() => put(server, "large", largeValue))
  for (const path of ["snapshot", "defragment"]) {
    const request = `POST /v3/maintenance/${path} HTTP/1.1\r\nhost: etcd\r\ncontent-length: 2\r\n\r\n{}`
    connect(server.port, server.host).pause().write(request)
    await pause(1500)
  }
  await retry(async () =>
    demand(/^etcd_disk_defrag_inflight 1/m.test(await askServer(server, "/metrics")), "no defragmentation")
  )
}

const securePeerUrl = (server: Server) => peerUrl(server).replace("http:", "https:")

const withPeerTls = async (servers: Servers, folder: string) => {
  const { authority, copy, filesOf } = issuePeerCertificates(servers, folder)
  await startAnew(servers, folder, (server) => [
    `--listen-peer-urls=${securePeerUrl(server)}`,
    `--initial-advertise-peer-urls=${securePeerUrl(server)}`,
    `--initial-cluster=${servers.map((peer) => `${peer.name}=${securePeerUrl(peer)}`).join()}`,
    `--peer-cert-file=${filesOf(server).certificate}`,
    `--peer-key-file=${filesOf(server).key}`,
    `--peer-trusted-ca-file=${authority}`
  ])
  await allWrite(servers)
  await pause(2000)
  return copy
}

const restartWith = async ({ follower }: Target, ...flags: ReadonlyArray<string>) => {
  await follower.start({ flags })
  await allWrite([follower])
  await pause(1000)
  return {}
}

const scenes: ReadonlyArray<Scene> = [
  {
    name: "healthy single node",
    arrange: async ({ servers: [first, ...others] }) => {
      await Promise.all(others.map((server) => server.kill()))
      await first.start({ isStranger: true })
      await allWrite([first])
      return {}
    }
  },
  {
    name: "healthy without the role root",
    arrange: async ({ leader }, folder) => {
      for (const name of ["root", "coterie"]) await retry(() => call(leader, "auth/user/add", { name, password }))
      await call(leader, "auth/user/grant", { user: "root", role: "root" })
      await call(leader, "auth/enable")
      const file = join(folder, "login")
      writeFileSync(file, password, { mode: 0o600 })
      return { login: ["--username", "coterie", "--password-file", file] }
    }
  },
  {
    name: "healthy with a learner",
    arrange: (target, folder) => makeLearner(target, folder).then(() => ({}))
  },
  {
    name: "healthy at a learner",
    arrange: (target, folder) => makeLearner(target, folder).then(() => ({ address: target.follower.address }))
  },
  { name: "defragmenting", arrange: ({ servers }) => defragment(servers, servers[2]).then(() => ({})) },
  {
    name: "healthy with peer TLS",
    arrange: ({ servers }, folder) => withPeerTls(servers, folder).then(() => ({}))
  },
  {
    name: "copied peer certificate",
    arrange: async ({ servers }, folder) => {
      ;(await withPeerTls(servers, folder))(servers[0], servers[2])
      return {}
    }
  },
  {
    name: "other settings on one member",
    arrange: (target) => restartWith(target, "--max-request-bytes=500000", "--quota-backend-bytes=4194304")
  },
  {
    name: "forced to start alone",
    arrange: async (target) => ({
      ...(await restartWith(target, "--force-new-cluster")),
      address: target.follower.address
    })
  },
  {
    name: "listens at another peer port",
    arrange: (target) =>
      restartWith(target, `--listen-peer-urls=http://${target.follower.host}:${target.follower.port + 7}`)
  }
]

/** Healthy setups, and faults that no client notices. */
export const etcdScenes = scenes.map((scene): Scene => Object.assign({ layout: threeHosts }, scene))
