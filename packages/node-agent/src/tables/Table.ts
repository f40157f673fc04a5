/**
 * The seam by which a feature declares its tables for `coterie sql`. The console reads them through the API; the agent
 * never loads them.
 */
import { assertKnown } from "@coterie/membership/internal/options"
import { type Effect, type FileSystem, type Schema, SchemaAST, String as Text } from "effect"
import type { HttpClient } from "effect/http"

import type { CliFailure } from "../cli/exit.ts"
import type { globalOptions } from "../cli/options.ts"

/** What is there while a command runs: its flags, its files, and a client of the agent. */
export type Asking = Effect.Services<(typeof globalOptions)[number]> | FileSystem.FileSystem | HttpClient.HttpClient

/** Rows, and a sentence for each reason why some may be missing. */
export interface Rows<Row> {
  readonly rows: ReadonlyArray<Row>
  readonly warnings?: ReadonlyArray<string>
}

/** Where rows come from. */
export interface RowSource<Row> {
  readonly read: Effect.Effect<Rows<Row>, CliFailure, Asking>
  /** Takes the place of `read` at the level `eventual`, for example to answer without a leader. */
  readonly readLocal?: Effect.Effect<Rows<Row>, CliFailure, Asking>
  /** How long the agent may keep what it answers; default 0. A stricter read level waits until that has expired. */
  readonly cachedMillis?: number
}

/** The PostgreSQL types of columns. */
export type ColumnType =
  | "bigint"
  | "boolean"
  | "double precision"
  | "integer"
  | "jsonb"
  | "text"
  | "text[]"
  | "timestamptz"

/** A column, and the field of a row that fills it. */
export interface Column {
  readonly field: string
  readonly name: string
  readonly type: ColumnType
  readonly comment: string
}

export interface Table extends RowSource<Readonly<Record<string, unknown>>> {
  readonly name: string
  readonly comment: string
  readonly columns: ReadonlyArray<Column>
}

/** Consecutive slots or shards with one owner, or a group with its leader. */
export interface Range {
  readonly kind: string
  readonly name: string
  readonly first?: number
  readonly last?: number
  readonly owner: string | undefined
}

/** The slot, shard or group that serves a key. */
export interface Route {
  readonly kind: string
  readonly name: string
  readonly number?: number
  readonly owner: string | undefined
}

/** What a feature adds to the console. */
export interface FeatureTables {
  readonly tables: ReadonlyArray<Table>
  /** Its rows of `SHOW RANGES`. */
  readonly ranges?: RowSource<Range>
  /** Its rows of `SHOW ROUTING`. */
  readonly routing?: (key: string) => RowSource<Route>
}

type Fields = Readonly<Record<string, Schema.Top>>

/** A column's comment, with a name and a type where those of the field do not fit. */
type ColumnSpec = string | (Pick<Column, "comment"> & Partial<Pick<Column, "name" | "type">>)

interface TableSpec<F extends Fields, Shown extends keyof F> extends RowSource<
  NoInfer<{ readonly [Key in Shown]?: F[Key]["Type"] | undefined }>
> {
  readonly name: string
  readonly comment: string
  /** The fields of a row, from the schemas of the API. */
  readonly fields: F
  /** The fields that become columns, in order. */
  readonly columns: Readonly<Record<Shown, ColumnSpec>>
}

/**
 * Declares a table. A column has the name of its field in snake case, and the type that fits the field's schema. An
 * absent value is NULL.
 */
export const defineTable = <F extends Fields, Shown extends keyof F & string>(declared: TableSpec<F, Shown>): Table => {
  assertKnown("defineTable", ["name", "comment", "fields", "columns", "read", "readLocal", "cachedMillis"], declared)
  const { columns, fields, ...table } = declared
  return {
    ...table,
    columns: Object.entries<ColumnSpec>(columns).map(([field, spec]) => {
      const {
        comment,
        name = Text.camelToSnake(field),
        type = typeOf(fields[field]?.ast)
      } = typeof spec === "string" ? { comment: spec } : spec
      return { field, name, type, comment }
    })
  }
}

const typeOf = (ast: SchemaAST.AST | undefined): ColumnType => {
  if (ast === undefined) return "jsonb"
  if (SchemaAST.isUnion(ast)) {
    const [first = "jsonb", ...others] = ast.types
      .filter(({ _tag }) => _tag !== "Undefined" && _tag !== "Null")
      .map(typeOf)
    return others.every((type) => type === first) ? first : "jsonb"
  }
  if (SchemaAST.isArrays(ast)) return typeOf(ast.rest[0]) === "text" ? "text[]" : "jsonb"
  if (SchemaAST.isNumber(ast)) return hasIntCheck(ast.checks ?? []) ? "bigint" : "double precision"
  const kind = SchemaAST.isLiteral(ast) ? typeof ast.literal : ast._tag.toLowerCase()
  return kind === "string" ? "text" : kind === "boolean" ? "boolean" : "jsonb"
}

const hasIntCheck = (checks: ReadonlyArray<SchemaAST.Check<number>>): boolean =>
  checks.some((check) =>
    check._tag === "FilterGroup"
      ? hasIntCheck(check.checks)
      : check.annotations?.representation?.id === "effect/schema/isInt"
  )
