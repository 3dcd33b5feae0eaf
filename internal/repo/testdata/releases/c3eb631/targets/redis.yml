broker: redis://:${PASSWORD}@127.0.0.1:1
