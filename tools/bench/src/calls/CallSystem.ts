/** What every system in the benchmark of calls does: the same small question, and the same handler. */

/** A small question. */
export interface Question {
  readonly account: string
  readonly amount: number
}

/** Its answer. */
export interface Answer {
  readonly account: string
  readonly balance: number
}

/** The handler. It is async, as most real handlers are. */
export const handle = async ({ account, amount }: Question): Promise<Answer> => ({
  account,
  balance: amount + 1
})

/** Where the two processes meet; each system uses what it needs. */
export interface Place {
  readonly port: number
  readonly folder: string
  /** URL of a PostgreSQL database. */
  readonly database: string
  /** For the peers that are measured with TLS: the owner's key, and its certificate, which is its own authority. */
  readonly tls?: { readonly key: string; readonly cert: string }
}

/** Makes one call. */
export type Call = (question: Question) => Promise<Answer>

/** The two ends of a system. Both last until their process is killed. */
export interface CallSystem {
  /** Resolves when a caller may start. `onLost` is called for each shard that this process loses. */
  readonly serve: (place: Place, onLost: () => void) => Promise<unknown>
  readonly connect: (place: Place) => Promise<Call>
}
