/** rqlite. The writers' set is a table. */
import { rqliteClient } from "@coterie/tools-engines"

import { retry } from "../../harness/waiting.ts"
import type { Deployment } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import { password, type Site } from "../Site.ts"
import { addMembers, askAt, raftDeployment, schemeAt } from "./raft.ts"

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
  const client = rqliteClient(askAt(site, { user: { username: "judge", password } }))
  const urlOf = (node: Node) => `${schemeAt(site)}://${node.listener()}`
  for (const node of nodes) {
    node.command = [site.server, ...flagsOf(site, node, voters), node.data]
    // A node that does not vote must not be counted for the bootstrap.
    if (voters.includes(node)) node.start()
  }
  const columns = site.has("time-default") ? "value TEXT, created TEXT DEFAULT CURRENT_TIMESTAMP" : "value TEXT"
  await retry(() => client.sql(urlOf(voters[0] as Node), "execute", `CREATE TABLE IF NOT EXISTS w (${columns})`))
  for (const node of nodes) node.start()

  return {
    ...raftDeployment(site, nodes, client, urlOf),
    kind: "rqlite",
    login: hasUsers(site) ? { username: "coterie", password_file: site.write("password", password) } : {},
    // With foreign keys on one node, a write may fail only there.
    harmful: ({ command: [program, ...words] }) => [program, "-fk", ...words]
  }
}
