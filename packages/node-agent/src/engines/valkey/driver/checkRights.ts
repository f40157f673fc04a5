/** Asks the servers whether later commands will be allowed, with `ACL DRYRUN`. It runs none of them. */
import { Effect } from "effect"

import { textOf } from "./core/replies.ts"
import type { Send } from "./ValkeyClient.ts"

/** A command that a user will send to a server. */
export interface NeededRight {
  readonly address: string
  readonly user: string
  /** As `ACL SETUSER` grants it, such as `+cluster|forget`. */
  readonly right: string
  /** With enough arguments for the server to accept it. */
  readonly command: string
}

/** Credentials without a name belong to the user `default`. */
export const need = (address: string, user: string | undefined, right: string, command: string): NeededRight => ({
  address,
  user: user === undefined || user === "" ? "default" : user,
  right,
  command
})

/** What a check of permissions found before the first step, such as blockers and their remedies. */
export interface Precheck {
  readonly blockers: ReadonlyArray<{ readonly problem: string; readonly remedy: string }>
  /** What could not be checked, with the right that it takes; one sentence each. */
  readonly unchecked: ReadonlyArray<string>
}

/** One blocker for each user who lacks permissions. A server that does not answer is left to the caller's own check. */
export const checkRights = Effect.fnUntraced(function* (
  send: Send,
  needed: ReadonlyArray<NeededRight>
): Effect.fn.Return<Precheck> {
  const verdicts = yield* Effect.forEach(needed, (need) => tryRight(send, need), { concurrency: 32 })
  const missing = needed.filter((_, index) => verdicts[index] === "missing")
  const unchecked = needed.filter((_, index) => verdicts[index] === "unchecked")
  return {
    blockers: [...Map.groupBy(missing, ({ user }) => user)].map(([user, lacks]) => ({
      problem: `the user ${user} lacks ${rightsIn(lacks)} on ${[...new Set(lacks.map(({ address }) => address))].toSorted().join(", ")}`,
      remedy: `run ACL SETUSER ${user} ${rightsIn(lacks)} on every server, and add it to their configuration`
    })),
    unchecked: [...Map.groupBy(unchecked, ({ user }) => user)].map(
      ([user, needs]) =>
        `the user ${user} needs ${rightsIn(needs)} for later steps; that is not checked, because Coterie's user lacks +acl|dryrun`
    )
  }
})

const rightsIn = (needs: ReadonlyArray<NeededRight>): string => [...new Set(needs.map(({ right }) => right))].join(" ")

const tryRight = (send: Send, { address, command, user }: NeededRight) =>
  Effect.match(send(address, "ACL DRYRUN", user, ...command.split(" ")), {
    onSuccess: (reply) => (textOf(reply) === "OK" ? "granted" : "missing"),
    onFailure: ({ detail, isRefusal }) => {
      if (!isRefusal) return "unreachable"
      return /^ERR User .* not found/.test(detail) ? "missing" : "unchecked"
    }
  })
