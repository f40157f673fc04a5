/** The permissions that a failover needs on a server, each with a command for `ACL DRYRUN`. */

/** By permission, as `ACL SETUSER` grants it. */
export type Permissions = Readonly<Record<string, string>>

/** A Sentinel sends these in one transaction, which fails as a whole. */
export const toPromote: Permissions = {
  "+slaveof": "SLAVEOF NO ONE",
  "+multi": "MULTI",
  "+exec": "EXEC",
  "+config|rewrite": "CONFIG REWRITE",
  "+client|kill": "CLIENT KILL TYPE normal"
}

/** What a Sentinel also sends for `SENTINEL FAILOVER ... COORDINATED`. */
export const toCoordinate: Permissions = {
  "+failover": "FAILOVER",
  "+client|pause": "CLIENT PAUSE 1 WRITE",
  "+client|unpause": "CLIENT UNPAUSE"
}

/** Coterie's own, to let the clients of a paused primary go. */
export const toRelease: Permissions = {
  "+client|unpause": "CLIENT UNPAUSE",
  "+client|kill": "CLIENT KILL TYPE normal"
}

/** Coterie's own, where the Sentinel does not coordinate. */
export const toPause: Permissions = { ...toRelease, "+client|pause": "CLIENT PAUSE 1 WRITE" }

/** The names of the commands in `toPromote`. */
export const promotionCommands: ReadonlyArray<string> = Object.values(toPromote).map((command) =>
  command.replace(/ .*/, "")
)

/** The command that a server does not know, from its error for that command or for `ACL DRYRUN`. */
export const unknownCommandIn = (error: string): string | undefined =>
  /^ERR (?:unknown command|Command) [`'](\w+)/.exec(error)?.[1]?.toUpperCase()
