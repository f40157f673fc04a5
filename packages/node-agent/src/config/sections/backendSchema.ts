/** The sections `backend` and `backends`. Features add the kinds of engine; the keys of a section depend on its kind. */
import { Effect, Predicate, Schema, type SchemaAST } from "effect"

import { identifier, listOf, once, required, withDefault } from "../configValues.ts"
import { sectionBy } from "./sectionBy.ts"

/** The keys of `backend` and `backends`, for engines with these keys and titles by kind. */
export const backendKeys = <Cases extends Readonly<Record<string, Schema.Struct.Fields>>>(
  cases: Cases,
  check: (engine: Engine, options: SchemaAST.ParseOptions) => ReadonlyArray<Schema.FilterIssue>,
  titles: Readonly<Record<string, string | undefined>> = {}
) => {
  // A kind such as "Valkey or Redis" is named after its first engine, so users of the second need a hint.
  const label = (kind: string) => {
    const [, other] = titles[kind]?.split(" or ") ?? []
    return other === undefined ? kind : `${kind} (also for ${other})`
  }
  const isValid = Schema.makeFilter((engine: unknown, _, options) => (isEngine(engine) ? check(engine, options) : []))
  const only = sectionBy({
    tag: "kind",
    label,
    description: "Kind of the engine beside this agent.",
    shared: {},
    cases: { none: {}, ...cases },
    untagged: (written) =>
      Predicate.isObject(written) && Object.keys(written).length > 0 ? undefined : ("none" as const)
  })
  const named = sectionBy({
    tag: "kind",
    label,
    description: "Kind of the engine. The entry takes the same keys as `backend`.",
    shared: {
      name: required(
        identifier(32),
        "Name of the engine. With several engines, ids of groups begin with it: `jobs/stream/ORDERS`."
      )
    },
    cases
  })
  const eachOnce = once((engine: unknown) => (isEngine(engine) ? (engine.name ?? "") : ""), "name")
  return {
    backend: only
      .check(isValid)
      .pipe(
        Schema.withDecodingDefaultKey(Effect.succeed(noKeys())),
        Schema.annotateKey({ description: "The engine beside this agent." })
      ),
    backends: withDefault(
      listOf(named.check(isValid), 16).check(eachOnce),
      [],
      "Several engines beside this agent, instead of `backend`."
    )
  }
}

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- an empty section has the kind "none", whatever the other kinds are
const noKeys = () => ({}) as never

const isEngine = (engine: unknown): engine is Engine => Predicate.hasProperty(engine, "kind")

/** A configured engine; its other keys depend on its kind. */
export interface Engine {
  readonly kind: string
  /** Only in `backends`. */
  readonly name?: string
}

/** An engine, and the path of its section in the configuration. */
export interface EngineAt<Keys = unknown> {
  readonly path: ReadonlyArray<string | number>
  readonly engine: Engine & Keys
}

export const enginesOf = (config: {
  readonly backend: Engine
  readonly backends: ReadonlyArray<Engine>
}): ReadonlyArray<EngineAt> =>
  [
    { path: ["backend"], engine: config.backend },
    ...config.backends.map((engine, index) => ({ path: ["backends", index], engine }))
  ].filter(({ engine }) => engine.kind !== "none")
