import { expect, it, onTestFinished, vi } from 'vitest'
import { sbomOf } from './sbom.js'

// npm hands its options to the build as variables.
it.for([
  ['global', 'true'],
  ['location', 'global'],
])('lists a library during npm install --%s=%s', ([option, value]) => {
  vi.stubEnv(`npm_config_${option}`, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(JSON.parse(sbomOf(['node_modules/commander'])).components).toMatchObject([{ name: 'commander' }])
})
