using System.CommandLine;
using Paxi.Node.Cli;

namespace Paxi.Bench.Cli;

/// <summary>Prints <c>paxi-bench --help</c>: the commands in groups, each with a working example.</summary>
internal static class BenchOverview
{
    private const int Width = 80;

    /// <summary>Each example begins with the name of its command.</summary>
    private static readonly (string Title, string[] Examples)[] Groups =
    [
        ("Measure real processes",
            ["local", "run --at localhost:8080", "compare paxos raft", "sweep --over clients=1,16,64", "chaos"]),
        ("Simulate", ["wan paxos wpaxos", "paper --quick"]),
        ("Compare with other systems",
            ["versus-etcd --only writes", "jobs --K 10000", "regions", "queue", "embedded"]),
        ("Measure baselines and components", ["etcd", "echo", "rest", "micro --list"]),
    ];

    public static void Print(TextWriter output, Command root)
    {
        output.WriteLine(root.Description);
        foreach (var (title, examples) in Groups)
        {
            output.WriteLine();
            output.WriteLine(title);
            foreach (var example in examples)
            {
                var name = example.Split(' ')[0];
                var description = root.Subcommands.Single(command => command.Name == name).Description ?? "";
                var label = $"  paxi-bench {example}";
                HelpScreen.PrintExample(output, Width, label, label.Length, description);
            }
        }

        output.WriteLine();
        output.WriteLine("Every command takes --help and --json. paxi-bench --version prints the version.");
    }
}
