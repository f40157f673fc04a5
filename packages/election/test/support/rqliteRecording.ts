/**
 * What rqlite answers, written down: one file for each major version, made from a real cluster. The fake must answer
 * the same, field by field, and so must every real server that the integration suite runs on.
 */
import { Effect, Schedule } from "effect"

import { agreed, postLeader, raw, type TrapWorld } from "./rqliteTraps.ts"

/** A group of voters 1, 2 and 3 and non-voter 4 that can be hurt. */
export interface RecordingWorld extends TrapWorld {
  /** The node takes connections and answers nothing. */
  readonly hang: (node: string) => Effect.Effect<void>
  readonly wake: (node: string) => Effect.Effect<void>
  readonly kill: (node: string) => Effect.Effect<void>
  /** Leaves the group without a leader, node 1 up and node 2 hung. */
  readonly loseLeader: Effect.Effect<void>
}

interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly body: string
}

/** The part of `GET /status` that says who leads, where the nodes are and which version this is. */
interface Status {
  readonly build: { readonly version: string }
  readonly store: {
    readonly leader: { readonly node_id: string }
    readonly nodes: ReadonlyArray<{ readonly id: string; readonly addr: string }>
  }
}

const statusAt = (url: string) => Effect.map(raw(`${url}/status`), ({ body }) => JSON.parse(body) as Status)

/** The file with the answers of this major version; `vitest run -u` writes it from a real server. */
export const recordingOf = (version: string): string =>
  new URL(`../testdata/rqlite/v${/\d+/.exec(version)?.[0]}.txt`, import.meta.url).pathname

/** Asks a group everything that the driver asks, in good and in bad moments; the group loses node 4. */
export const record = Effect.fnUntraced(function* (world: RecordingWorld) {
  const url = (id: string) => world.urls.get(id) ?? ""
  const { leader } = yield* agreed(world)
  if (leader !== "1") yield* postLeader(url(leader), "wait", '{"id":"1"}')
  yield* agreed(world)
  const { build, store } = yield* statusAt(url("1"))

  const names: ReadonlyArray<readonly [string, string]> = [
    ...[...world.urls].map(([id, origin]) => [origin, `<url of ${id}>`] as const),
    ...[...world.urls].map(([id, origin]) => [new URL(origin).host, `<http address of ${id}>`] as const),
    ...store.nodes.map(({ addr, id }) => [addr, `<raft address of ${id}>`] as const),
    [build.version, "<version>"]
  ]
  const plain = (text: string) => names.reduce((known, [found, name]) => known.replaceAll(found, name), text)

  const written: Array<string> = []
  const write = (title: string, answer: Effect.Effect<Answer>) =>
    Effect.map(answer, (found) => void written.push(`${title}\n${plain(render(found))}\n`))
  const get = (node: string, path: string) => write(`GET ${path} at ${node}`, raw(url(node) + path))
  const post = (node: string, query: string, body: string) =>
    write(`POST /leader?${query} ${body} at ${node}`, postLeader(url(node), query, body))

  for (const node of ["1", "2", "4"]) yield* get(node, "/status")
  for (const query of ["?nonvoters&ver=2", "?nonvoters", ""]) yield* get("1", `/nodes${query}`)
  yield* get("2", "/readyz?noleader")
  yield* get("1", "/leader")
  yield* post("1", "wait", '{"id":"1"}')
  yield* post("1", "wait", '{"id":"nobody"}')
  yield* post("1", "wait", "{")
  yield* post("2", "wait&redirect", '{"id":"3"}')
  yield* world.kill("4")
  yield* get("1", "/nodes?nonvoters&ver=2")
  yield* world.hang("3")
  yield* get("1", "/nodes?ver=2&timeout=300ms")
  yield* world.wake("3")
  yield* agreed(world)
  yield* post("1", "wait", '{"id":"2"}')
  yield* agreed(world)
  yield* world.loseLeader
  yield* statusAt(url("1")).pipe(
    Effect.repeat({
      until: ({ store }) => store.leader.node_id === "",
      schedule: Schedule.spaced("50 millis")
    }),
    Effect.timeout("20 seconds"),
    Effect.orDie
  )
  yield* get("1", "/status")
  yield* post("1", "wait", '{"id":"3"}')
  return { version: build.version, text: written.join("\n") }
})

const shownHeaders = ["content-type", "location", "x-rqlite-served-by"]

const render = ({ body, headers, status }: Answer): string =>
  [
    `${status}`,
    ...shownHeaders.flatMap((name) => (headers.has(name) ? [`${name}: ${headers.get(name)}`] : [])),
    ...(headers.get("content-type")?.startsWith("application/json") === true && body !== ""
      ? linesOf(JSON.parse(body) as object, "")
      : body === ""
        ? []
        : [body.trimEnd()])
  ].join("\n")

/** Fields of `GET /status` that say something of the group; the other 200 are the node's own affairs. */
const isShown = (path: string): boolean =>
  !/^(build|cluster|extensions|http|mux|network|node|os|runtime|store)\./.test(path) ||
  /^(build\.version|store\.(node_id|addr|leader|ready|election_timeout|nodes|open|raft\.(state|term|last_contact|voter))\b)/.test(
    path
  )

/** One line for each object: its own fields in the order of their names, then the objects in it. */
const linesOf = (value: object, path: string): ReadonlyArray<string> => {
  const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const at = (key: string) => (path === "" ? key : `${path}.${key}`)
  const fields = entries
    .filter(([key, inner]) => !isObject(inner) && isShown(at(key)))
    .map(([key, inner]) => `${key} ${shown(key, inner)}`)
  return [
    ...(fields.length === 0 ? [] : [`${path === "" ? "" : `${path}: `}${fields.join(", ")}`]),
    ...entries.flatMap(([key, inner]) => (isObject(inner) ? linesOf(inner, at(key)) : []))
  ]
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** Times, terms and reasons differ from run to run; what they look like does not. */
const shown = (key: string, value: unknown): string => {
  if (key === "error") return "<reason>"
  if ((key === "time" || key === "term") && typeof value === "number") return "<number>"
  if (typeof value === "string" && /^[\d.]+(ns|µs|ms|s)$/.test(value)) return "<duration>"
  return JSON.stringify(value)
}
