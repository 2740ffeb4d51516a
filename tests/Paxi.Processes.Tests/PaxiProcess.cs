using System.Diagnostics;
using System.Runtime.InteropServices;
using Paxi.Tests;

namespace Paxi.Processes.Tests;

/// <summary>A process of <c>paxi</c> or <c>paxi-bench</c>, which a test can send signals to.</summary>
internal sealed class PaxiProcess : TestProcess
{
    // The numbers of SIGCONT and SIGSTOP on Linux.
    private const PosixSignal Continue = (PosixSignal)18;
    private const PosixSignal Stop = (PosixSignal)19;

    private PaxiProcess(ProcessStartInfo start)
        : base(start)
    {
    }

    private static string Host =>
        Environment.ProcessPath is { } host && Path.GetFileNameWithoutExtension(host) == "dotnet" ? host : "dotnet";

    /// <summary>A measurement can select another <c>paxi.dll</c> or executable.</summary>
    private static string Build =>
        (MeasurementSwitch.IsOn ? Environment.GetEnvironmentVariable("PAXI_MEASURE_PROGRAM") : null) ?? "paxi.dll";

    public static PaxiProcess Start(params IEnumerable<string> arguments) => StartProgram(Build, arguments);

    /// <param name="heapBytes">The limit of its heap; null for none.</param>
    public static PaxiProcess StartWithHeap(long? heapBytes, params IEnumerable<string> arguments) =>
        StartProgram(Build, arguments, heapBytes is { } limit ? [("DOTNET_GCHeapHardLimit", $"{limit:x}")] : []);

    /// <summary>The program <c>paxi-bench</c>.</summary>
    public static PaxiProcess StartBench(params IEnumerable<string> arguments) => StartProgram("paxi-bench.dll", arguments);

    /// <summary>Runs a Bash script, in which <c>"$@"</c> is <c>paxi</c> with these arguments.</summary>
    public static PaxiProcess StartInScript(string script, params IEnumerable<string> arguments) => StartFile(
        "bash", ["-c", script, "bash", Host, Path.Combine(AppContext.BaseDirectory, "paxi.dll"), .. arguments]);

    public static PaxiProcess StartProgram(
        string file, IEnumerable<string> arguments, params (string Name, string Value)[] variables) =>
        StartThrough([], file, arguments, variables);

    /// <param name="launcher">A command that runs the rest of its arguments, such as <c>nsenter</c>, or none.</param>
    public static PaxiProcess StartThrough(
        string[] launcher, string file, IEnumerable<string> arguments, params (string Name, string Value)[] variables)
    {
        string[] command = file.EndsWith(".dll", StringComparison.Ordinal)
            ? [.. launcher, Host, Path.Combine(AppContext.BaseDirectory, file), .. arguments]
            : [.. launcher, file, .. arguments];
        return StartFile(command[0], command[1..], variables);
    }

    private static PaxiProcess StartFile(
        string program, IEnumerable<string> arguments, params (string Name, string Value)[] variables)
    {
        var start = new ProcessStartInfo(program, arguments);

        // Profiles and a large first generation, which the test host may have, only slow down short processes.
        // A measurement runs longer, and needs the settings that users have.
        if (MeasurementSwitch.IsOn)
        {
            start.Environment.Remove("DOTNET_TieredPGO");
        }
        else
        {
            start.Environment["DOTNET_TieredPGO"] = "0";
        }

        start.Environment.Remove("DOTNET_GCgen0size");
        foreach (var (name, value) in variables)
        {
            start.Environment[name] = value;
        }

        InterruptSignal.StopIgnoring();
        return new PaxiProcess(start);
    }

    /// <summary>Ctrl-C.</summary>
    public void SendInterrupt() => Signal(PosixSignal.SIGINT);

    /// <summary>SIGSTOP: it stands still, as a machine does that is paused.</summary>
    public void Pause() => Signal(Stop);

    public void Resume() => Signal(Continue);
}
