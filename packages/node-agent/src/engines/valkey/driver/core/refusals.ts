/** What a server's refusal of a command means for an operator. */

/** A command that failed. `command` is without its arguments, and `detail` is in the server's words. */
interface FailedCommand {
  readonly address: string
  readonly command: string
  readonly isRefusal: boolean
  readonly detail: string
}

/** Names the server and the cause, and the permission that the user lacks, if that is the cause. */
export const explainCommandFailure = ({ address, command, detail, isRefusal }: FailedCommand): string => {
  if (!isRefusal) return `${address} does not answer: ${detail}`
  const remedy = detail.startsWith("NOPERM")
    ? `; grant Coterie's user ${rightFor(command)} on every ${command.startsWith("SENTINEL") ? "Sentinel" : "server"}`
    : ""
  return `${address} refuses ${command}: ${detail}${remedy}`
}

/** The permission that allows a command, such as `+cluster|forget`. */
export const rightFor = (command: string): string => `+${command.toLowerCase().replace(" ", "|")}`
