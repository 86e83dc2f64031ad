# SPDX-License-Identifier: Apache-2.0
# Draws bench/scale.svg. bench/compose.sh runs it:
#   gnuplot -e "data='FILE'; title='TITLE'; picture='bench/scale.svg'" bench/scale.gp
# Columns of FILE: members; operations per second.
set terminal svg size 700,380 font "sans,12" background "white"
set output picture
set title title noenhanced font "sans,12"
set style data histogram
set style histogram clustered gap 1
set style fill solid 0.9 noborder
set boxwidth 0.9
set grid ytics lc rgb "#dddddd"
set xtics nomirror
set xlabel "members"
set ylabel "operations a second"
set format y "%.0s%c"
set yrange [0:*]
unset key
plot data using 2:xtic(1) lc rgb "#2060a0"
