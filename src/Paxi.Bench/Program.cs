using Paxi.Actors.Journal;
using Paxi.Actors.Scheduling;
using Paxi.Bench.Cli;
using Paxi.Node.Cli;

SocketDefaults.Prefer();
RocksDbLibrary.IgnoreCurrentDirectory();
var (output, error, root) = (StandardStreams.Output(), StandardStreams.Error(), BenchCommandLine.Create());
// Commands and libraries write text to Console.Out. With --json, standard output is reserved for the JSON object.
Console.SetOut(StandardStreams.Writer(BenchCommandLine.PrintsJsonAlone(root, args) ? error : output));
Console.SetError(StandardStreams.Writer(error));
var status = await BenchCommandLine.RunAsync(root, args, Console.Error, StandardStreams.Writer(output));
return StandardStreams.Finish("paxi-bench", status, output.TakeProblem(), Console.Error);
