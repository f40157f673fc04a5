/**
 * Small clusters for the rules about drains and findings. A server's address is its id with a port; `a1` and `a2` share
 * no host.
 */
import { serverLabel } from "../../../../src/core/labels.ts"
import type { AgentMember, Shard } from "../../../../src/engines/valkey/health/core/topology.ts"

/** A shard whose first server is its primary; a server that ends with `!` is a primary that has failed. */
export const shard = (slots: number, ...names: ReadonlyArray<string>): Shard => {
  const servers = names.map((name, index) => {
    const id = name.replace("!", "")
    const isOnline = id === name
    return {
      id,
      address: `${id}:6379`,
      isOnline,
      role: index === 0 || !isOnline ? "primary" : "replica"
    } as const
  })
  const [first] = servers
  return {
    id: `shard-${first?.id}`,
    slots,
    servers,
    primary: first?.isOnline === true ? first.address : undefined
  }
}

/** An agent on a host; without a server, it has no label for one. */
export const agent = (id: string, host: string, server?: string): AgentMember => ({
  id,
  address: `http://${host}:7482`,
  state: "alive",
  metadata: server === undefined ? {} : { [serverLabel]: server }
})
