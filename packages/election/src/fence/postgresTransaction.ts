/**
 * A transaction on a pool of `pg` that succeeds only if it committed, and whose connection takes no statement after its
 * end.
 */
import { Duration, Effect } from "effect"
import type { Pool, PoolClient } from "pg"

import { stateOf, states } from "../stores/postgres/postgresStates.ts"
import { FenceFailed, transactionEnded } from "./sqlFence.ts"

/** Names the database in errors. */
export const resource = "PostgreSQL"

/** Runs statements of `pg`. */
export const attempt = <A>(statements: () => Promise<A>): Effect.Effect<A, FenceFailed> =>
  Effect.tryPromise({ try: statements, catch: (cause) => new FenceFailed({ resource, cause }) })

/** Runs effects in transactions. `timeout` bounds the wait for a connection, for a lock, and between two statements. */
export const makeTransact = (pool: Pool, timeout: Duration.Duration) => {
  const millis = Math.ceil(Duration.toMillis(timeout))
  // Under a stricter default isolation, a statement that waited for another process would fail.
  const begin = `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL coterie.in_transaction = true;
    SET LOCAL lock_timeout = ${millis}; SET LOCAL idle_in_transaction_session_timeout = ${millis}`
  return <A, E, R>(write: (client: PoolClient) => Effect.Effect<A, E, R>): Effect.Effect<A, E | FenceFailed, R> =>
    Effect.acquireUseRelease(
      Effect.map(connect(pool, timeout), hold),
      (held) =>
        held.begin(begin).pipe(
          Effect.andThen(write(held.client)),
          Effect.tap(Effect.mapError(held.end(commit), explainCommit)),
          Effect.tapError(() => Effect.ignore(held.end("ROLLBACK")))
        ),
      (held) => Effect.sync(held.release)
    )
}

/**
 * `COMMIT` alone reports no error when the transaction was aborted or has ended. The statement before it does: an
 * aborted transaction refuses every query, and outside our transaction the setting is empty, which is no boolean.
 */
const commit = "SELECT current_setting('coterie.in_transaction')::boolean; COMMIT"

const explainCommit = (failure: FenceFailed): FenceFailed => {
  const state = stateOf(failure.cause)
  if (state === states.invalidText) return new FenceFailed({ resource, cause: transactionEnded() })
  if (state !== states.aborted) return failure
  const message =
    "the write was rolled back because one of its statements failed; to go on after an error, use ON CONFLICT or a SAVEPOINT"
  return new FenceFailed({ resource, cause: new Error(message, { cause: failure.cause }) })
}

/** A connection of its own; one that comes too late goes back to the pool. */
const connect = (pool: Pool, timeout: Duration.Duration): Effect.Effect<PoolClient, FenceFailed> =>
  Effect.suspend(() => {
    const connecting = pool.connect()
    const giveBack = Effect.sync(
      () =>
        void connecting.then(
          (client) => client.release(),
          () => {}
        )
    )
    return attempt(() => connecting).pipe(
      Effect.timeoutOrElse({
        duration: timeout,
        orElse: () => Effect.fail(new FenceFailed({ resource, cause: new Error("no connection before the deadline") }))
      }),
      Effect.onError(() => giveBack)
    )
  }).pipe(Effect.interruptible)

/**
 * Why a write failed whose connection broke before its commit was sent. `pg` itself only says that the client is not
 * queryable.
 */
const explainLoss = (cause: Error): Error => {
  const remedy =
    stateOf(cause) === states.idleTooLong ? "; pause less between its statements, or raise the fence's timeout" : ""
  return new Error(`the write was rolled back: ${cause.message}${remedy}`, { cause })
}

/** Whether the server says that no transaction is open. Older releases of `pg` cannot tell; the commit notices it then. */
const isIdle = (connection: { readonly getTransactionStatus?: () => string | null }): boolean =>
  connection.getTransactionStatus?.() === "I"

/** A connection during one transaction. */
const hold = (connection: PoolClient) => {
  let loss: Error | undefined
  // A connection that breaks emits an error, which ends the process if nobody listens.
  const noteLoss = (cause: Error): void => void (loss ??= explainLoss(cause))
  connection.on("error", noteLoss)
  let stage: "open" | "ending" | "ended" = "open"
  // A promise cannot be interrupted: the user's function may go on after a timeout or after another statement has failed.
  const query = (...parameters: Parameters<PoolClient["query"]>): unknown => {
    if (loss !== undefined) throw loss
    if (stage !== "open" || isIdle(connection)) throw transactionEnded()
    return connection.query(...parameters)
  }
  return {
    client: new Proxy(connection, {
      get: (_, key): unknown => (key === "query" ? query : Reflect.get(connection, key))
    }),
    begin: (sql: string) => attempt(() => connection.query(sql)),
    end: (sql: string) =>
      attempt(async () => {
        stage = "ending"
        if (loss !== undefined) throw loss
        await connection.query(sql)
        stage = "ended"
      }),
    release: (): void => {
      // The server rolls back what a closed connection has begun.
      connection.release(stage !== "ended")
      stage = "ended"
      connection.off("error", noteLoss)
    }
  }
}
