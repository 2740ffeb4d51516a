using System.Diagnostics;
using Xunit;

namespace Paxi.Tests;

/// <summary>A process of an installed program. Disposing of it kills the process and its descendants.</summary>
internal sealed class ExternalProgram : IAsyncDisposable
{
    /// <summary>Long enough for a heavily loaded machine. Only a failing test waits for all of it.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(4);

    private readonly string _name;
    private readonly TestProcess _process;

    public ExternalProgram(string name, params IEnumerable<string> arguments)
        : this(new ProcessStartInfo(
            Find(name) ?? throw new FileNotFoundException($"{name} is not on the PATH"), arguments))
    {
    }

    public ExternalProgram(ProcessStartInfo start)
    {
        (_name, _process) = (Path.GetFileName(start.FileName), new TestProcess(start));
    }

    /// <summary>The last lines of its standard output and standard error.</summary>
    public string Output => string.Join('\n', _process.Lines);

    public static string? Find(string name) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Select(directory => Path.Combine(directory, name)).FirstOrDefault(File.Exists);

    /// <summary>Runs a program that must succeed, and returns its output.</summary>
    public static async Task<string> RunAsync(string name, params IEnumerable<string> arguments)
    {
        await using var program = new ExternalProgram(name, arguments);
        Assert.True(await program.ExitStatusAsync() == 0, program.ToString());
        return program.Output;
    }

    public Task<int> ExitStatusAsync() => _process.ExitStatusAsync(Timeout);

    /// <summary>Polls until the condition holds. Fails with the program's output if it exits first.</summary>
    public Task UntilAsync(string what, Func<Task<bool>> holds) => new Polling(Timeout, IntervalMilliseconds: 200)
    {
        Ignores = static fault => Polling.IsNoAnswer(fault) || fault is IOException,
        GivesUp = () => _process.HasExited,
        Report = failure => Task.FromResult($"{failure}\n{this}"),
    }.UntilAsync(holds, what);

    public Task KillAsync() => Task.Run(_process.KillTree);

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Close();
    }

    public override string ToString() =>
        string.Join('\n', _process.Lines.TakeLast(40).Select(line => $"[{_name}] {line}"));
}

/// <summary>A test that is skipped unless it runs on Linux and all these programs are on the PATH.</summary>
internal sealed class ProgramFactAttribute : FactAttribute
{
    public ProgramFactAttribute(params string[] programs)
    {
        Programs = programs;
        var missing = string.Join(", ", programs.Where(static name => ExternalProgram.Find(name) is null));
        Skip = LinuxFactAttribute.SkipReason
            ?? (missing == "" ? null : $"This test needs {missing} on the PATH. See .ci/etcd-users.sh.");
    }

    public string[] Programs { get; }
}
