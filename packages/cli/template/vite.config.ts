import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";

export default defineConfig({
  root: "web",
  plugins: [react()],
  build: { outDir: "../dist", emptyOutDir: true, chunkSizeWarningLimit: 1000 },
  // Vite would otherwise serve the whole project, with the cluster's folder.
  server: { fs: { allow: [".", "../service", "../node_modules"] } },
});
