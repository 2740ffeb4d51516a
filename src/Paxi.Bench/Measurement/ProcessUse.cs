using System.Diagnostics;

namespace Paxi.Bench.Measurement;

/// <summary>The resource usage of a process during an interval.</summary>
/// <param name="Name">The replica's name, or <c>load</c> for the load generator.</param>
/// <param name="Processor">User and system time.</param>
/// <param name="Busiest">The CPU time of the busiest thread, which is a bottleneck if near the wall time.</param>
/// <param name="ResidentBytes">The resident memory at the end of the interval.</param>
internal sealed record ProcessUse(string Name, TimeSpan Processor, TimeSpan Busiest, long ResidentBytes);

/// <summary>Processor times of processes and of the machine at one moment, from <c>/proc</c>.</summary>
internal sealed class ProcessSample
{
    private readonly IReadOnlyList<(string Name, int Id)> _processes;
    private readonly Dictionary<int, TimeSpan> _totals = [];
    private readonly Dictionary<(int Process, int Thread), TimeSpan> _threads = [];

    private ProcessSample(IReadOnlyList<(string Name, int Id)> processes)
    {
        _processes = processes;
        foreach (var (_, id) in processes)
        {
            Read(id);
        }
    }

    internal CpuSample Cpu { get; } = CpuSample.Take();

    /// <param name="processes">Names and process IDs. A process that has exited counts as zero.</param>
    public static ProcessSample Take(IReadOnlyList<(string Name, int Id)> processes) => new(processes);

    /// <summary>The usage of each process since <paramref name="earlier"/>, in the order given.</summary>
    public IReadOnlyList<ProcessUse> Since(ProcessSample earlier)
    {
        var uses = new List<ProcessUse>();
        foreach (var (name, id) in _processes)
        {
            var total = _totals.GetValueOrDefault(id) - earlier._totals.GetValueOrDefault(id);
            var busiest = TimeSpan.Zero;
            foreach (var ((process, thread), time) in _threads)
            {
                if (process == id)
                {
                    var used = time - earlier._threads.GetValueOrDefault((process, thread));
                    busiest = used > busiest ? used : busiest;
                }
            }

            uses.Add(new ProcessUse(name, total, busiest, ResidentBytes(id)));
        }

        return uses;
    }

    /// <summary>How busy the cores that this process may use have been, from 0 to 1; null if unknown.</summary>
    public double? MachineBusySince(ProcessSample earlier) => Cpu.Since(earlier.Cpu)?.Busy;

    /// <summary>How much memory of the process is resident now; 0 when it is gone.</summary>
    public static long ResidentBytes(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            return process.WorkingSet64;
        }
        catch (Exception gone) when (gone is ArgumentException or InvalidOperationException)
        {
            return 0;
        }
    }

    private void Read(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            _totals[id] = process.TotalProcessorTime;
            foreach (ProcessThread thread in process.Threads)
            {
                using (thread)
                {
                    Read(id, thread);
                }
            }
        }
        catch (Exception gone) when (gone is ArgumentException or InvalidOperationException)
        {
            // The process has exited. The code that started it reports that.
        }
    }

    private void Read(int id, ProcessThread thread)
    {
        try
        {
            _threads[(id, thread.Id)] = thread.TotalProcessorTime;
        }
        catch (Exception gone) when (gone is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            // The thread ended since it was listed.
        }
    }
}
