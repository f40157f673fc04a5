/** etcd, through its JSON gateway. */
import { createServer, request } from "node:http"
import { pipeline } from "node:stream"

import { type EtcdClient, etcdClient, keptConnections } from "@coterie/tools-engines"

import { retry } from "../../harness/waiting.ts"
import { type Deployment, leaderOf } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import { password, type Site } from "../Site.ts"
import { addMembers, askAt, raftDeployment, schemeAt } from "./raft.ts"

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

const urlAt = (site: Site) => (node: Node) => `${schemeAt(site)}://${listenerOf(site, node)}`

/** Gives root's client. A learner hands out no tokens, but accepts those of the voters. */
const enableAuthentication = async (site: Site, voters: ReadonlyArray<Node>): Promise<EtcdClient> => {
  const { call } = etcdClient(askAt(site))
  const urlOf = urlAt(site)
  const first = urlOf(voters[0] as Node)
  for (const name of ["root", "coterie"]) await call(first, "auth/user/add", { name, password })
  await call(first, "auth/role/add", { name: "root" })
  for (const user of site.has("administrator") ? ["root", "coterie"] : ["root"])
    await call(first, "auth/user/grant", { user, role: "root" })
  await call(first, "auth/enable")
  const authenticate = (origin: string) => {
    const voter =
      voters.find((node) => new URL(urlOf(node)).origin === origin) ?? voters.find(({ pid }) => pid !== undefined)
    return call<{ token: string }>(voter === undefined ? origin : urlOf(voter), "auth/authenticate", {
      name: "root",
      password
    })
  }
  const withToken = keptConnections(authenticate, () => undefined)
  return etcdClient((url, body) =>
    withToken(new URL(url).origin, ({ token }) => askAt(site, { headers: { authorization: token } })(url, body))
  )
}

/** Starts the members. With a withheld permission, Coterie's user lacks the role `root`. */
export const etcd = async (site: Site): Promise<Deployment> => {
  const { nodes, voters } = addMembers(site)
  const urlOf = urlAt(site)
  const anonymous = etcdClient(askAt(site))
  for (const node of voters) start(site, node, voters, "new")
  for (const node of voters) await retry(() => anonymous.read(urlOf(node)))
  for (const learner of nodes.slice(voters.length)) {
    const member = { peerURLs: [peerUrl(site, learner)], isLearner: true }
    await retry(() => anonymous.call(urlOf(voters[0] as Node), "cluster/member/add", member))
    start(site, learner, nodes, "existing")
  }
  const hasUsers = site.has("administrator", "permission-withheld")
  const client = hasUsers ? await enableAuthentication(site, voters) : anonymous
  const { call, put } = client
  const deployment = raftDeployment(site, nodes, client, urlOf)
  const leaderUrl = () => leaderOf(deployment.groups[0]).then(urlOf)
  /** Compacts up to the newest revision, as etcd's manual and `--auto-compaction-retention` do. */
  const compact = async () => {
    const url = await leaderUrl()
    await call(url, "kv/compaction", { revision: await put(url, "idle"), physical: true })
  }
  return {
    ...deployment,
    kind: "etcd",
    login: hasUsers ? { username: "coterie", password_file: site.write("password", password) } : {},
    harmful: ({ command }) => [...command, "--quota-backend-bytes=4096"],
    afterHarm: async () => {
      const url = await leaderUrl()
      const { alarms = [] } = await call<{ alarms?: ReadonlyArray<object> }>(url, "maintenance/alarm")
      for (const alarm of alarms) await call(url, "maintenance/alarm", { ...alarm, action: "DEACTIVATE" })
      await put(url, "room")
    },
    beIdle: site.has("compacted") ? () => retry(compact) : undefined
  }
}
