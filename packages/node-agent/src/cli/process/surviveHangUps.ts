/** Keeps SIGHUP from ending the process. A daemon that is still loading has nothing to reload yet. */
export const surviveHangUps = (): void => void process.on("SIGHUP", () => {})
