using System.Diagnostics;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>The PostgreSQL on the PATH, on loopback and in a temporary directory. It syncs each commit.</summary>
internal sealed class PostgresServer : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-postgres-").FullName;
    private readonly int _port = FreePorts.Take(1)[0];

    public string ConnectionString => $"Host=127.0.0.1;Port={_port};Username=postgres;Database=postgres";

    /// <summary>Starts a program as the user postgres if necessary, because PostgreSQL refuses root.</summary>
    public static ExternalProgram Run(string directory, params string[] command)
    {
        string[] words = Environment.IsPrivilegedProcess
            ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", .. command]
            : command;
        return new ExternalProgram(new ProcessStartInfo(words[0], words[1..]) { WorkingDirectory = directory });
    }

    public async Task StartAsync()
    {
        if (Environment.IsPrivilegedProcess)
        {
            await ExternalProgram.RunAsync("chown", "postgres", _directory);
        }

        await using var init = Run(_directory, "initdb", "--username=postgres", "--auth=trust", "--no-locale", "data");
        Assert.True(await init.ExitStatusAsync() == 0, init.ToString());
        await using var start = Run(_directory, "pg_ctl", "start", "--pgdata=data", "--log=log",
            $"--options=-h 127.0.0.1 -p {_port} -k {_directory} -N 200");
        Assert.True(await start.ExitStatusAsync() == 0, start.ToString());
    }

    public async ValueTask DisposeAsync()
    {
        await using var stop = Run(_directory, "pg_ctl", "stop", "--mode=immediate", "--pgdata=data");
        await stop.ExitStatusAsync();
        Directory.Delete(_directory, recursive: true);
    }
}
