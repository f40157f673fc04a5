/** rqlite. The writers' set is a table. */
import { demand } from "../../diagnosis/Engine.ts"
import { retry } from "../../diagnosis/faults.ts"
import { type Deployment, type Group, leaderOf, membersOf } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import { password, type Site } from "../Site.ts"
import { addMembers, askJson, raftDeployment } from "./raft.ts"

interface Results {
  readonly results: readonly [{ readonly error?: string; readonly values?: ReadonlyArray<readonly [string]> }]
}

const manualPermissions = ["status", "ready", "query", "leader-ops", "remove"]

const hasUsers = (site: Site) => site.has("administrator", "manual-permissions", "permission-withheld")

const flagsOf = (site: Site, node: Node, voters: ReadonlyArray<Node>): ReadonlyArray<string> => {
  const users = [
    { username: "*", perms: ["join", "join-read-only"] },
    { username: "judge", password, perms: ["all"] },
    {
      username: "coterie",
      password,
      perms: site.has("administrator") ? ["all"] : site.granted(manualPermissions)
    }
  ]
  const files = site.tls?.server
  return [
    `-node-id=${node.name}`,
    `-http-addr=${node.listener()}`,
    `-http-adv-addr=${node.address()}`,
    `-raft-addr=${node.listener(1)}`,
    `-raft-adv-addr=${node.address(1)}`,
    `-join=${voters.map((voter) => voter.address(1)).join()}`,
    "-join-interval=500ms",
    "-join-attempts=200",
    voters.includes(node) ? `-bootstrap-expect=${voters.length}` : "-raft-non-voter",
    ...(hasUsers(site) ? [`-auth=${site.write(`${node.name}.json`, JSON.stringify(users))}`] : []),
    ...(files === undefined ? [] : [`-http-cert=${files.certificate}`, `-http-key=${files.key}`]),
    ...(site.isMutual ? [`-http-ca-cert=${files?.authority}`, "-http-verify-client"] : [])
  ]
}

/** Starts the nodes and creates the table. */
export const rqlite = async (site: Site): Promise<Deployment> => {
  const { nodes, voters } = addMembers(site)
  const ask = <Reply>(via: Node, path: string, statement?: string) =>
    askJson<Reply>(site, via.listener() + path, {
      user: { username: "judge", password },
      ...(statement !== undefined && { method: "POST", body: JSON.stringify([statement]) })
    })
  const run = async (via: Node, path: string, statement: string) => {
    const [{ error, values = [] }] = (await ask<Results>(via, path, statement)).results
    demand(error === undefined, `${error}`)
    return values.flat()
  }
  const raftOf = async (node: Node) =>
    (await ask<{ store: { raft: { state: string }; nodes: ReadonlyArray<{ id: string }> } }>(node, "/status")).store
  const group: Group = {
    name: "default",
    members: nodes,
    leads: async (node) => (await raftOf(node)).raft.state === "Leader",
    write: (via, value) => run(via, "/db/execute", `INSERT INTO writes (value) VALUES ('${value}')`),
    read: (via) => run(via, "/db/query?level=none", "SELECT value FROM writes")
  }
  for (const node of nodes) {
    node.command = [site.server, ...flagsOf(site, node, voters), node.data]
    // A node that does not vote must not be counted for the bootstrap.
    if (voters.includes(node)) node.start()
  }
  const columns = site.has("time-default") ? "value TEXT, created TEXT DEFAULT CURRENT_TIMESTAMP" : "value TEXT"
  await retry(() => run(voters[0] as Node, "/db/execute", `CREATE TABLE IF NOT EXISTS writes (${columns})`))
  for (const node of nodes) node.start()

  const listed = async () => (await raftOf(await leaderOf(group))).nodes.map(({ id }) => id)
  return {
    ...raftDeployment(site, nodes),
    kind: "rqlite",
    login: hasUsers(site) ? { username: "coterie", password_file: site.write("password", password) } : {},
    groups: [group],
    // With foreign keys on one node, a write may fail only there.
    harmful: ({ command: [program, ...words] }) => [program, "-fk", ...words],
    whole: async () => demand((await listed()).length === membersOf(group).length, "the members have changed"),
    listed
  }
}
