import { onContentUpdated } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import { drawDiagrams } from "./diagrams.mjs";
import "./style.css";

export default {
  extends: DefaultTheme,
  setup: () => onContentUpdated(drawDiagrams),
};
