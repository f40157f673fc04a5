/** `coterie join --like`: another agent's file, moved to a new machine. Its comments stay. */
import { basename, dirname, join } from "node:path"

import { Effect, Option, Schema } from "effect"
import { type Document, parseDocument } from "yaml"

import { readBounded } from "../../config/files/readBounded.ts"
import { newAgentAddress } from "../../core/agentAddress.ts"
import { hostIn, usage } from "./checkInput.ts"
import { bare, isLocal } from "./findMembers.ts"
import type { JoinFlags } from "./flags.ts"
import { listenHost } from "./listenHost.ts"

const decodeModel = Schema.decodeUnknownOption(
  Schema.Struct({
    node: Schema.Struct({ id: Schema.String }),
    membership: Schema.Struct({
      peers: Schema.Array(Schema.Struct({ id: Schema.String, address: Schema.String }))
    }),
    election: Schema.optional(Schema.Struct({ voters: Schema.optional(Schema.Array(Schema.String)) }))
  })
)

const fileBytesMax = 256 * 1024

const placeOf = (address: string) => {
  const [, host = "", port = "0"] = /^(?:\w+:\/\/)?(.*):(\d+)\/?$/.exec(address) ?? []
  return { host, port: Number(port) }
}

/** Returns the new agent's document, and its peers. */
export const copyModel = Effect.fnUntraced(function* (file: string, { host: given, id, isVoter }: JoinFlags) {
  if (Option.isNone(given)) return yield* usage("--like needs --host, the address of the new machine")
  const host = yield* hostIn(given.value)
  const text = yield* Effect.mapError(readBounded(file, fileBytesMax), (detail) => usage(`${file} ${detail}`))
  const document: Document = parseDocument(text)
  const model = document.errors.length > 0 ? undefined : Option.getOrUndefined(decodeModel(document.toJS()))
  const own = model?.membership.peers.find((peer) => peer.id === model.node.id)
  if (model === undefined || own === undefined)
    return yield* usage(`${file} must be an agent's file that lists that agent and its address in membership.peers`)
  const others = model.membership.peers.filter((peer) => peer.id !== id)
  const twin = others.find((peer) => placeOf(peer.address).host === host)
  if (twin !== undefined && document.hasIn(["replicas", "host"]))
    return yield* usage(`${twin.id} has the host ${host}; if that machine is gone, take it out of a copy of ${file}`)
  const taken = others.map((peer) => peer.address)
  const address = newAgentAddress(own.address, host, taken)
  moveDocument(
    document,
    { id: own.id, ...placeOf(own.address) },
    { id, ...placeOf(address) },
    yield* listenHost(placeOf(address).host)
  )
  const voters = model.election?.voters
  if (isVoter && voters !== undefined && !voters.includes(id)) document.addIn(["election", "voters"], id)
  return { document, peers: [...others, { id, address }] }
})

interface Place {
  readonly id: string
  readonly host: string
  readonly port: number
}

const moveDocument = (document: Document, from: Place, to: Place, listen: string): void => {
  const change = (key: string, next: (value: string) => string) => {
    const value = document.getIn(key.split("."))
    if (typeof value === "string") document.setIn(key.split("."), next(value))
  }
  const moved = (host: string) =>
    (host === from.host && host !== "127.0.0.1") || (host === "0.0.0.0" && listen === "[::]") ? listen : host
  for (const key of ["advertise", "zone", "tags"]) document.deleteIn(["node", key])
  document.setIn(["peer", "listen"], `${listen}:${to.port}`)
  for (const key of ["api.ops", "api.probes"])
    change(key, (value) => {
      const { host, port } = placeOf(value)
      const listens = document.hasIn(["api", "tls"]) && isLocal(to.host) ? to.host : moved(host)
      return `${listens}:${port === 0 ? 0 : port + to.port - from.port}`
    })
  change("backend.url", (url) => url.replace(`//${from.host}:`, `//${to.host}:`))
  change("replicas.host.address", () => bare(to.host))
  change("replicas.host.listen", (host) => (host === bare(from.host) ? bare(listen) : host))
  change("replicas.host.directory", (path) => (basename(path) === from.id ? join(dirname(path), to.id) : path))
}
