/** The application's pool, described without the types of `pg`, which a program for another store lacks. */
import { Predicate } from "effect"

/**
 * A `Pool` of the package `pg`. Coterie opens its own connections with the pool's settings, and never uses or ends the
 * pool.
 */
export interface PgPool {
  readonly options: object
  readonly totalCount: number
  readonly waitingCount: number
}

/** Whether the value is a pool, also of another copy of `pg`. */
export const isPgPool = (value: unknown): value is PgPool =>
  Predicate.hasProperty(value, "options") &&
  Predicate.isObject(value.options) &&
  Predicate.hasProperty(value, "totalCount") &&
  Predicate.hasProperty(value, "waitingCount")
