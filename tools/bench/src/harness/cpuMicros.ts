/** The processor time of this process since its start, in µs. */
export const cpuMicros = (): number => {
  const { system, user } = process.cpuUsage()
  return system + user
}
