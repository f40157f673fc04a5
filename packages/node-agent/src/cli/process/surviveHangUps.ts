/** Keeps SIGHUP from ending the process. An agent that is still loading has nothing to reload: it has yet to read its configuration. */
export const surviveHangUps = (): void => void process.on("SIGHUP", () => {})
