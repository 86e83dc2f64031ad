# SPDX-License-Identifier: Apache-2.0
# Draws bench/scale.svg. bench/compose.sh runs it:
#   gnuplot -e "data='FILE'; title='MACHINE, DATE'; picture='bench/scale.svg'" bench/scale.gp
# Columns of FILE: members; operations per second on this machine; the same on separate machines.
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
set key top left samplen 1
plot data using 2:xtic(1) lc rgb "#2060a0" title "on this machine, clients beside them", \
     '' using 3 lc rgb "#a0c0e0" title "reckoned for machines of their own"
