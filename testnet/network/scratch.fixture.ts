// Makes and removes scratch folders, each time after trying the locks of all others.
import { inScratch } from './scratch.ts'

for (let round = 0; round < 100; round++) await inScratch('run', async () => {})
