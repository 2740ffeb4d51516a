using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary><c>init</c>: writes a commented configuration file to start from.</summary>
internal static class InitSubcommand
{
    private const string DefaultData = "data";

    public static Subcommand Create(CliContext context)
    {
        var config = Inputs.Word("--config", "F", $"the file to write (default: {PaxiSettings.DefaultFile})");
        var json = Inputs.Json();
        var subcommand = new Subcommand("init", HelpGroup.Run, "Write a starter configuration file", "paxi init")
        {
            InShell = false,
            Notes = ["The file defines three paxos replicas on this machine. An existing file is never overwritten."],
        };
        subcommand.Add(config);
        subcommand.Add(json);
        subcommand.SetAction(parsed =>
        {
            var (path, data) = (parsed.GetValue(config) ?? PaxiSettings.DefaultFile, UnusedDataDirectory());
            WriteNew(path, Text(data));
            if (parsed.GetValue(json))
            {
                JsonLine.Print(context.Out, writer =>
                {
                    writer.WriteString("outcome", "done");
                    writer.WriteNull("error");
                    writer.WriteString("file", path);
                    writer.WriteString("data", data);
                });
            }
            else
            {
                PrintNextSteps(context.Out, path, data);
            }

            return ExitStatus.Good;
        });
        return subcommand;
    }

    /// <summary>An earlier <c>paxi up</c> may have left journals, which belong to its protocol and voters.</summary>
    private static string UnusedDataDirectory()
    {
        var name = DefaultData;
        for (var number = 2; Path.Exists(name); number++)
        {
            name = $"{DefaultData}-{number}";
        }

        return name;
    }

    /// <exception cref="UsageException">The file exists, or cannot be written.</exception>
    private static void WriteNew(string path, string text)
    {
        if (path.Length == 0 || Directory.Exists(path))
        {
            throw new UsageException($"{Inputs.Quote(path)} is not a file; name the file to write with --config FILE");
        }

        if (Path.Exists(path))
        {
            throw new UsageException(
                $"{path} already exists and was not changed; remove it, or name another file with --config FILE");
        }

        try
        {
            using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write);
            file.Write(Encoding.UTF8.GetBytes(text));
        }
        catch (Exception problem) when (Files.IsOfThePath(problem))
        {
            throw new UsageException($"{Inputs.Quote(path)} cannot be written: {Files.Reason(problem)}");
        }
    }

    private static void PrintNextSteps(TextWriter output, string path, string data)
    {
        output.WriteLine($"wrote {path}: three replicas of paxos on this machine, with their journals in {data}");
        if (data != DefaultData)
        {
            output.WriteLine($"{DefaultData} already exists and is left as it is; the new cluster starts empty");
            output.WriteLine("if an earlier paxi up is still running, stop it first: it uses the same ports");
        }

        var option = path == PaxiSettings.DefaultFile ? "" : $" --config {path}";
        output.WriteLine();
        output.WriteLine("start the cluster:");
        output.WriteLine($"  paxi up{option}");
        output.WriteLine("then, in another terminal:");
        output.WriteLine($"  paxi put greeting hello{option}");
        output.WriteLine($"  paxi get greeting{option}");
    }

    private static string Text(string data) => $$"""
        # A Paxi cluster of three replicas on this machine. It keeps working while any one of them is down.
        #
        #   paxi up                 runs all replicas in one process
        #   paxi server --id 1.1    runs one replica
        #   paxi put KEY VALUE      writes a key; paxi help lists the other commands
        #
        # These commands read cluster.hocon in the current directory, or the file that --config names.
        # docs/reference/configure.md in the Paxi.Akka repository lists every setting. An unknown key is an error.
        paxi {
          # The replication protocol. paxos has one leader and supports transactions, scans, watches, leases and locks.
          # It cannot be changed once there is data, except with paxi backup and paxi restore.
          algorithm = paxos

          # Each replica keeps its journal in a subdirectory. A relative path starts at the current directory.
          data = {{data}}

          # on allows fault injection (paxi crash, drop, slow, flaky, partition). Use it only for experiments.
          admin = off

          # The voters, by ZONE.NODE, and where each listens for other replicas and for .NET and command-line clients.
          # Every replica needs the same list in the same order. On several hosts, start from seed nodes instead
          # (docs/operations/deploy.md), and set up TLS and users first (docs/operations/security.md). A replica that
          # other machines can reach does not start without them, unless paxi.access allows that.
          address {
            "1.1" = "akka.tcp://paxi@127.0.0.1:4111"
            "1.2" = "akka.tcp://paxi@127.0.0.1:4112"
            "1.3" = "akka.tcp://paxi@127.0.0.1:4113"
          }

          # Where each replica serves REST, health checks, metrics and the live page.
          http-address {
            "1.1" = "http://127.0.0.1:8080"
            "1.2" = "http://127.0.0.1:8081"
            "1.3" = "http://127.0.0.1:8082"
          }

          # Uncomment this to serve etcd clients as well.
          # etcd-address {
          #   "1.1" = "http://127.0.0.1:2379"
          #   "1.2" = "http://127.0.0.1:2380"
          #   "1.3" = "http://127.0.0.1:2381"
          # }
        }

        """;
}
