using System.Diagnostics;
using Paxi.Protocols;
using Paxi.TestKit.CommandLine;
using Paxi.Tests;
using Xunit;

namespace Paxi.TestKit.Tests.Simulation;

/// <summary>The same seeds give the same trace in another process, where hash codes of strings, addresses and thread numbers are others.</summary>
public sealed class TwoProcessTests
{
    private static readonly string[] s_usual = ["wpaxos", "primary-copy"];

    public static TheoryData<string> Protocols() => [.. s_usual];

    /// <summary>A protocol that is added to the list is tested here with every kind of fault.</summary>
    public static TheoryData<string> OtherProtocols() =>
        [.. ProtocolList.All.Select(protocol => protocol.Name).Except(s_usual)];

    [ExtendedTheory]
    [MemberData(nameof(OtherProtocols))]
    [Trait("Category", "processes")]
    public void The_trace_of_every_other_protocol_is_the_same_in_two_processes(string algorithm) =>
        The_trace_is_the_same_in_two_processes_whatever_the_faults(algorithm);

    [Theory]
    [MemberData(nameof(Protocols))]
    [Trait("Category", "processes")]
    public void The_trace_is_the_same_in_two_processes_whatever_the_faults(string algorithm)
    {
        string[] arguments = ["--algorithm", algorithm, "--zones", "2", "--nodes", "2", "--ops", "120", "--clients", "5", "--seeds", "1..3", "--faults", "each"];
        using var here = new StringWriter();
        Assert.Equal(SimulateCommand.Good, Program.Run(arguments, here, Console.Error));
        var hashes = Hashes(here.ToString());
        Assert.Equal(Program.FaultNames(algorithm).Count, hashes.Length);
        Assert.Distinct(hashes);
        Assert.Equal(hashes, Hashes(InAnotherProcess(arguments)));
    }

    private static string InAnotherProcess(string[] arguments)
    {
        var other = Process.RunAndCaptureText("dotnet", [typeof(TwoProcessTests).Assembly.Location, .. arguments]);
        Assert.True(other.ExitStatus.ExitCode == SimulateCommand.Good, other.StandardOutput + other.StandardError);
        return other.StandardOutput;
    }

    /// <summary>Of each kind of fault one, over all seeds.</summary>
    private static string[] Hashes(string output) =>
        [.. output.Split('\n').Where(line => line.StartsWith("trace hash", StringComparison.Ordinal)).Select(line => line.Trim())];
}
