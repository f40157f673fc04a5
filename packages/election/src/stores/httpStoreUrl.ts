/** Reads the URL of a store in etcd or rqlite. Its messages never show the URL, which may hold a password. */
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Array, Redacted } from "effect"

import { readTlsParameters, tlsParameters } from "./tlsParameters.ts"

type Wrong = (problem: string) => OptionInvalid

/**
 * The options of the store's layer, from `https://user:password@a:2379,https://b:2379?caFile=PATH`. Credentials and
 * parameters apply to all nodes, whichever node has them. Throws `OptionInvalid` if no server could ever be reached
 * with the URL.
 */
export const readHttpStoreUrl = (kind: "etcd" | "rqlite", place: string) => {
  const wrong: Wrong = (problem) => new OptionInvalid({ of: `store/${kind}`, option: "url", detail: `url ${problem}` })
  // A password may hold a comma.
  const [first = "", ...others] = place.split(/,(?=\s*https?:\/\/)/i)
  const nodes = Array.map(Array.prepend(others, first), (text) => {
    const node = URL.parse(text)
    if (node !== null && /^https?:$/.test(node.protocol) && node.pathname === "/" && node.hash === "") return node
    throw wrong(
      `must name each node by an origin such as http://user:password@host:${kind === "etcd" ? 2379 : 4001}, with characters such as / ? # % in the password percent-encoded`
    )
  })
  return { urls: Array.map(nodes, ({ origin }) => origin), ...authOf(nodes, wrong), ...tlsOf(nodes, wrong) }
}

const authOf = (nodes: ReadonlyArray<URL>, wrong: Wrong) => {
  const [node, ...others] = nodes.filter(({ password, username }) => username !== "" || password !== "")
  if (node === undefined) return {}
  if (others.some(({ password, username }) => username !== node.username || password !== node.password))
    throw wrong("has different credentials for two nodes; give them once, for all nodes")
  if (node.username === "" || node.password === "") throw wrong("must have both a user and a password, or neither")
  try {
    const password = Redacted.make(decodeURIComponent(node.password))
    return { auth: { username: decodeURIComponent(node.username), password } }
  } catch {
    throw wrong("has a % in its credentials that is not percent-encoded; write it as %25")
  }
}

const tlsOf = (nodes: ReadonlyArray<URL>, wrong: Wrong) => {
  const given = nodes.flatMap(({ search }) => [...new URLSearchParams(search.replaceAll("+", "%2B"))])
  if (given.length === 0) return {}
  const query = new Map(given)
  for (const [name, value] of given) {
    if (!tlsParameters.includes(name)) throw wrong(`has an unknown parameter; it may have ${tlsParameters.join(", ")}`)
    if (query.get(name) !== value) throw wrong(`has two values for ${name}; give it once, for all nodes`)
    if (nodes.some(({ protocol }) => protocol !== "https:"))
      throw wrong(`has ${name}, so every node must begin with https://`)
  }
  if (query.has("certFile") !== query.has("keyFile")) throw wrong("must have both certFile and keyFile, or neither")
  const { key, ...tls } = readTlsParameters(query, wrong)
  return { tls: key === undefined ? tls : { ...tls, key: Redacted.make(key) } }
}
