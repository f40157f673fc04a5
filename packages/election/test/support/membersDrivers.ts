import type { ChangingEngine } from "@coterie/tools-engines"
import { Context, Duration, Effect, Layer, Redacted } from "effect"

import { layerEtcdMembers } from "../../src/engines/etcd/members.ts"
import { layerNatsMembers } from "../../src/engines/nats/members.ts"
import { layerRqliteMembers } from "../../src/engines/rqlite/members.ts"
import { GroupMembers } from "../../src/GroupMembers.ts"

/** Shorter than the defaults, as hung members are waited for often. */
const timing = {
  statusTimeout: Duration.seconds(2),
  probeTimeout: Duration.seconds(1),
  transferTimeout: Duration.seconds(3)
}

export const userOf = (username: string, password = username) => ({
  username,
  password: Redacted.make(password)
})

export const groupOf = (engine: ChangingEngine) => (engine === "nats" ? "meta" : "default")

/** The driver beside the node at this URL. */
export const membersAt = (engine: ChangingEngine, url: string, more: object = {}) => {
  const groups = [{ name: "default", url }]
  const layer = {
    rqlite: () => layerRqliteMembers({ groups, ...timing, ...more }),
    etcd: () => layerEtcdMembers({ groups, ...timing, ...more }),
    nats: () => layerNatsMembers({ url, system: userOf("sys"), ...timing, ...more })
  }[engine]()
  return Effect.map(Layer.build(layer), Context.get(GroupMembers))
}
