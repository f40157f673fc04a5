/**
 * What `coterie lead` does with the signals other than SIGTERM and SIGINT. The list follows tini, as far as Node can
 * catch them.
 */
import { constants } from "node:os"
import { isatty } from "node:tty"

/** Passed on to the command each time, and dropped while no command runs. */
export const passedOn = (
  [
    ...(["SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2", "SIGWINCH", "SIGCONT", "SIGALRM"] as const),
    ...(["SIGVTALRM", "SIGPROF", "SIGXCPU", "SIGIO", "SIGPWR", "SIGURG", "SIGSTKFLT"] as const)
  ] satisfies ReadonlyArray<NodeJS.Signals>
).filter((signal) => signal in constants.signals)

/** These would stop this process: its lease would expire, and the command would read the terminal beside the shell. */
export const ignored = ["SIGTSTP", "SIGTTIN", "SIGTTOU"] as const

/** Gives a signal to the running command, or to its whole process group. */
export type Recipient = (signal: NodeJS.Signals, toGroup: boolean) => void

/** Where the signals of this process go. */
export interface SignalRoute {
  /** Undefined while no command runs. */
  recipient: Recipient | undefined
}

const hasTerminal = () => [0, 1, 2].some((descriptor) => isatty(descriptor))

/** Handles the signals from now on. While no command runs, only SIGQUIT and the hang-up of its terminal call `quit`. */
export const routeSignals = (hasCommand: boolean, quit: (code: number) => void): SignalRoute => {
  const route: SignalRoute = { recipient: undefined }
  const hadTerminal = hasTerminal()
  const onSignal = (signal: NodeJS.Signals) => {
    // A terminal sends these two to the whole foreground job, but the command is in a session of its own.
    if (route.recipient !== undefined) route.recipient(signal, hadTerminal && ["SIGQUIT", "SIGWINCH"].includes(signal))
    else if (signal === "SIGQUIT" || (signal === "SIGHUP" && hadTerminal && !hasTerminal()))
      quit(128 + constants.signals[signal])
  }
  for (const signal of passedOn) process.on(signal, onSignal)
  if (hasCommand) for (const signal of ignored) process.on(signal, () => {})
  return route
}
