/** etcd, through its JSON gateway. The writers' set is the keys that begin with a slash. */
import { createServer, request } from "node:http"
import { pipeline } from "node:stream"

import { demand } from "../../diagnosis/Engine.ts"
import { retry } from "../../diagnosis/faults.ts"
import { keptConnections } from "../../harness/keptConnections.ts"
import { type Deployment, type Group, leaderOf, membersOf } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import { password, type Site } from "../Site.ts"
import { addMembers, askJson, raftDeployment, schemeAt } from "./raft.ts"

type Call = <Reply>(via: Node, path: string, json?: object) => Promise<Reply>

const peerSchemeAt = (site: Site) => (site.has("kubeadm") ? "https" : "http")
const peerUrl = (site: Site, node: Node) => `${peerSchemeAt(site)}://${node.address(1)}`

/** Where the member listens for clients. Without `/metrics`, a proxy has the advertised port. */
const listenerOf = (site: Site, node: Node) => node.listener(site.has("no-metrics") ? 2 : 0)

const startProxy = ({ host, port }: Node): void => {
  const proxy = createServer((incoming, response) => {
    const { headers, method, url: path } = incoming
    if (path === "/metrics") return void response.writeHead(404).end()
    const outgoing = request({ host: host.ip, port: port + 2, headers, method, path }, (answer) => {
      // The client may have given up, and `pipeline` would then throw.
      if (response.destroyed) answer.destroy()
      else pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers), () => undefined)
    })
    incoming.pipe(outgoing.on("error", () => response.destroy()))
  })
  proxy.listen(port, host.ip)
}

const tlsFlags = ({ isMutual, tls }: Site, prefix: string): ReadonlyArray<string> =>
  tls === undefined
    ? []
    : [
        `--${prefix}cert-file=${tls.server.certificate}`,
        `--${prefix}key-file=${tls.server.key}`,
        ...(isMutual ? [`--${prefix}trusted-ca-file=${tls.server.authority}`, `--${prefix}client-cert-auth`] : [])
      ]

const start = (site: Site, node: Node, members: ReadonlyArray<Node>, state: "new" | "existing"): void => {
  node.command = [
    site.server,
    `--name=${node.name}`,
    `--data-dir=${node.data}`,
    `--listen-client-urls=${schemeAt(site)}://${listenerOf(site, node)}`,
    `--advertise-client-urls=${schemeAt(site)}://${node.address()}`,
    `--listen-peer-urls=${peerSchemeAt(site)}://${node.listener(1)}`,
    `--initial-advertise-peer-urls=${peerUrl(site, node)}`,
    `--initial-cluster=${members.map((peer) => `${peer.name}=${peerUrl(site, peer)}`).join()}`,
    `--initial-cluster-state=${state}`,
    "--bcrypt-cost=4",
    ...tlsFlags(site, ""),
    ...(site.has("kubeadm")
      ? [...tlsFlags(site, "peer-"), `--listen-metrics-urls=http://127.0.0.1:${node.port + 3}`]
      : [])
  ]
  if (site.has("no-metrics")) startProxy(node)
  node.start()
}

const anonymousAt =
  (site: Site, headers: Readonly<Record<string, string>> = {}): Call =>
  (via, path, json = {}) =>
    askJson(site, `${listenerOf(site, via)}/v3/${path}`, {
      method: "POST",
      body: JSON.stringify(json),
      headers
    })

/** Gives root's client. A learner hands out no tokens, but accepts those of the voters. */
const enableAuthentication = async (site: Site, voters: ReadonlyArray<Node>): Promise<Call> => {
  const call = anonymousAt(site)
  const first = voters[0] as Node
  for (const name of ["root", "coterie"]) await call(first, "auth/user/add", { name, password })
  await call(first, "auth/role/add", { name: "root" })
  for (const user of site.has("administrator") ? ["root", "coterie"] : ["root"])
    await call(first, "auth/user/grant", { user, role: "root" })
  await call(first, "auth/enable")
  const withToken = keptConnections(
    (node: Node) =>
      call<{ token: string }>(
        voters.includes(node) ? node : (voters.find(({ pid }) => pid !== undefined) ?? node),
        "auth/authenticate",
        { name: "root", password }
      ),
    () => undefined
  )
  return (via, path, json) =>
    withToken(via, ({ token }) => anonymousAt(site, { authorization: token })(via, path, json))
}

/** Compacts up to the newest revision, as etcd's manual and `--auto-compaction-retention` do. */
const compact = async (call: Call, group: Group): Promise<void> => {
  const leader = await leaderOf(group)
  const { header } = await call<{ header: { revision: string } }>(leader, "kv/put", { key: btoa("idle") })
  await call(leader, "kv/compaction", { revision: header.revision, physical: true })
}

/** Starts the members. With a withheld permission, Coterie's user lacks the role `root`. */
export const etcd = async (site: Site): Promise<Deployment> => {
  const { nodes, voters } = addMembers(site)
  const addMember = (json: object) => anonymousAt(site)(voters[0] as Node, "cluster/member/add", json)
  for (const node of voters) start(site, node, voters, "new")
  for (const node of voters) await retry(() => anonymousAt(site)(node, "kv/range", { key: btoa("/") }))
  for (const learner of nodes.slice(voters.length)) {
    await retry(() => addMember({ peerURLs: [peerUrl(site, learner)], isLearner: true }))
    start(site, learner, nodes, "existing")
  }
  const hasUsers = site.has("administrator", "permission-withheld")
  const call = hasUsers ? await enableAuthentication(site, voters) : anonymousAt(site)

  const group: Group = {
    name: "default",
    members: nodes,
    leads: async (node) => {
      const { header, leader } = await call<{ header: { member_id: string }; leader?: string }>(
        node,
        "maintenance/status"
      )
      return leader === header.member_id
    },
    write: (via, value) => call(via, "kv/put", { key: btoa(`/${value}`) }),
    read: async (via) => {
      const range = { key: btoa("/"), range_end: btoa("0"), serializable: true }
      const { kvs = [] } = await call<{ kvs?: ReadonlyArray<{ key: string }> }>(via, "kv/range", range)
      return kvs.map(({ key }) => atob(key).slice(1))
    }
  }
  const listed = async () =>
    (await call<{ members: ReadonlyArray<{ ID: string }> }>(await leaderOf(group), "cluster/member/list")).members.map(
      ({ ID }) => ID
    )
  return {
    ...raftDeployment(site, nodes),
    kind: "etcd",
    login: hasUsers ? { username: "coterie", password_file: site.write("password", password) } : {},
    groups: [group],
    harmful: ({ command }) => [...command, "--quota-backend-bytes=4096"],
    afterHarm: async () => {
      const leader = await leaderOf(group)
      const { alarms = [] } = await call<{ alarms?: ReadonlyArray<object> }>(leader, "maintenance/alarm")
      for (const alarm of alarms) await call(leader, "maintenance/alarm", { ...alarm, action: "DEACTIVATE" })
      await call(leader, "kv/put", { key: btoa("room") })
    },
    beIdle: site.has("compacted") ? () => retry(() => compact(call, group)) : undefined,
    whole: async () => demand((await listed()).length === membersOf(group).length, "the members have changed"),
    listed
  }
}
